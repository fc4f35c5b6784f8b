import { atLeast, type Section } from '../common/report.ts';
import { CONTENTION_METHOD, contention } from '../peers/contention.ts';
import { Field } from '../peers/field.ts';
import { LIBRARIES } from '../peers/libraries.ts';

const NAMES = ['Holdfast', "ZooKeeper's lock recipe"];

/** Ten contenders in real time. A full run misses its target if ZooKeeper is not installed. */
export const zookeeper: Section = {
  name: 'zookeeper',
  async run(scale) {
    const field = await Field.open(LIBRARIES.filter(({ name }) => NAMES.includes(name)));
    const figures = await contention(field, 10, scale).finally(() => field.close());
    const [ours = Number.NaN, theirs = Number.NaN] = NAMES.map(
      (library) => figures.find(({ name }) => name === `${library}: grants`)?.value,
    );
    const value = ours / theirs;
    return {
      title: 'Ten contenders on an emulator, beside ZooKeeper',
      method: field.withSkipped(CONTENTION_METHOD),
      figures: [
        ...figures,
        { name: 'throughput', value, unit: 'times ZooKeeper', target: atLeast(value, 1) },
      ],
    };
  },
};
