"""Options, storage and error handling for ``usher certs``, and the certificate agent's process."""
