"""The ``usher`` command, with probes sent to the test's server: fake pods have no real address."""

from cli.main import main
from controller.add_ons.wait_responder import http_probe

if __name__ == "__main__":
    assert callable(http_probe._pod_address)
    http_probe._pod_address = lambda _: "127.0.0.1"
    main(prog_name="usher")
