"""The bounded reader for every file that a user gives to Usher.

``content`` reads bytes and decodes text, ``documents`` parses YAML and JSON, and ``models``
validates a document with pydantic. The package is here, below ``cli``, because kubeconfigs use it.
"""
