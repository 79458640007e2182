name: Bug report
description: Report a wrong result, a failure or an error in the documentation
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        This report is public. Remove tokens, passwords and personal data, including stream keys.
        For a vulnerability, follow SECURITY.md instead.
  - type: textarea
    id: behavior
    attributes:
      label: What happened, and what did you expect?
      description: Include the complete error, with its code.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: Steps to reproduce
      description: The commands, resources and code, ideally from an empty data directory. For a failed test, its seed.
    validations:
      required: true
  - type: textarea
    id: environment
    attributes:
      label: Versions and setup
      description: The output of `gesta version`, the number of nodes, and the versions of the SDK, databases and proxies.
    validations:
      required: true
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: >
        The output of `gesta status`, and the node's log. If data may be lost or corrupt, keep a copy of the data
        directory, and add the output of `gesta check` on that copy.
      render: text
