# Hooks for contributors; .pre-commit-hooks.yaml has the hook that Usher offers to its users.
# They call make, so they use the same locked tools as CI.
repos:
  - repo: local
    hooks:
      - id: lint
        name: format and lint
        entry: make format lint
        language: system
        pass_filenames: false
      - id: types
        name: types and import layers
        entry: make types layers
        language: system
        types: [python]
        pass_filenames: false
