name: Bug
description: Something does not do what the documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        Two holders at the same time, a lost write or a leak of data? Please
        report it privately, in the Security tab.
  - type: textarea
    id: happened
    attributes:
      label: What happened, and what did you expect?
      description: With the error's `code` and message, if there is one.
    validations:
      required: true
  - type: textarea
    id: program
    attributes:
      label: A small program that shows it
      description: "`localHoldfast()` of `holdfast/local` runs it without an AWS account."
      render: ts
  - type: textarea
    id: log
    attributes:
      label: Debug log
      description: >
        Run your program with `NODE_DEBUG=holdfast`, and paste the lines around the problem. They
        show the names of tables and locks, and idempotency keys. Remove what should not be public.
      render: text
  - type: input
    id: versions
    attributes:
      label: Versions
      placeholder: holdfast 1.0.0, Node 26.15, @aws-sdk/client-dynamodb 3.1200
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of `npx holdfast doctor --table NAME`
      description: It checks region, credentials, table and clock. Remove what should not be public.
      render: text
