import { describe, expect, it } from 'vitest';
import { checkElection, type ElectionRun, type Observation } from './leader-terms.ts';
import { demand } from './verdict.ts';

const seen = (observer: string, at: number, term: number, leader?: string): Observation =>
  leader === undefined ? { observer, at, term } : { observer, at, term, leader };

const good: ElectionRun = {
  campaigns: [
    { candidate: 'a', term: 1, calledAt: 1, returnedAt: 2 },
    { candidate: 'b', calledAt: 3, returnedAt: Infinity },
    { candidate: 'b', calledAt: 40, returnedAt: Infinity },
    { candidate: 'c', term: 7, calledAt: 30, returnedAt: 32 },
  ],
  observations: [
    seen('x', 5, 1, 'a'),
    seen('x', 20, 1),
    seen('x', 25, 4, 'b'),
    seen('x', 28, 4),
    seen('x', 30, 7, 'c'),
    seen('y', 31, 1, 'a'),
    seen('y', 33, 7, 'c'),
  ],
  beliefs: [
    { leader: 'a', term: 1, fromMs: 2, untilMs: 15 },
    { leader: 'c', term: 7, fromMs: 32, untilMs: 40 },
  ],
};

describe('an election', () => {
  it('passes if terms grow, even with late observers and unknown campaigns', () => {
    demand(checkElection(good), 11);
  });

  it.each<[string, string, Partial<ElectionRun>]>([
    [
      'token-granted-twice',
      'to one candidate',
      {
        campaigns: [
          { candidate: 'a', term: 1, calledAt: 1, returnedAt: 5 },
          { candidate: 'a', term: 1, calledAt: 2, returnedAt: 6 },
        ],
      },
    ],
    [
      'token-not-larger',
      'than one won before',
      {
        campaigns: [
          { candidate: 'a', term: 2, calledAt: 1, returnedAt: 2 },
          { candidate: 'b', term: 1, calledAt: 3, returnedAt: 4 },
        ],
      },
    ],
    [
      'two-leaders-in-a-term',
      'in the eyes of two observers',
      { observations: [seen('x', 5, 1, 'a'), seen('y', 5, 1, 'b')] },
    ],
    [
      'term-went-back',
      'to an old leader',
      { observations: [seen('x', 26, 4, 'b'), seen('x', 27, 1, 'a')] },
    ],
    [
      'term-went-back',
      'to an old vacancy',
      { observations: [seen('x', 26, 4, 'b'), seen('x', 27, 1)] },
    ],
    ['term-never-campaigned', 'by the leader seen', { observations: [seen('x', 5, 2, 'a')] }],
    ['seen-before-campaign', 'began', { observations: [seen('x', 2, 4, 'b')] }],
    [
      'two-leaders-at-once',
      'in true time',
      {
        beliefs: [
          { leader: 'a', term: 1, fromMs: 2, untilMs: 33 },
          { leader: 'c', term: 7, fromMs: 32, untilMs: 40 },
        ],
      },
    ],
  ])('fails with %s: %s', (anomaly, _, change) => {
    expect(checkElection({ ...good, ...change })).toMatchObject({ ok: false, anomaly });
  });
});
