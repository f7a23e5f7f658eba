"""An invalid ``--common-labels`` is an error at the start."""

import pytest


@pytest.mark.parametrize("command", ["serve", "controller", "certs agent", "audit"])
@pytest.mark.parametrize(
    ("labels", "error"),
    [
        ("team", "must be like app=web"),
        ("a/b/c=x", "the key 'a/b/c'"),
        ("a=x y", "the value 'x y'"),
    ],
)
def test_invalid_label_is_named(usher, command, labels, error):
    run = usher(*command.split(), "--kubeconfig=missing", f"--common-labels={labels}")
    assert run.exit_code == 2
    assert error in run.stderr
