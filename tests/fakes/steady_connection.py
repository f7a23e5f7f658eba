"""What a watch needs of a client, apart from its lists and events."""

from contextlib import nullcontext


class SteadyConnection:
    """Has one API server, whose etcd is never restored."""

    def own_connection(self):
        return nullcontext()

    async def response_body(self, _request):
        """Answer the check of a watch with a revision that no watch has passed."""
        return b'{"metadata": {"resourceVersion": "9223372036854775807"}}'
