"""``python -m webhook`` runs ``usher``, as in the first release."""

from kube_usher import main

if __name__ == "__main__":
    main()
