"""How the gate recognizes the ``pods/eviction`` calls of ``--then-evict``.

Any client can imitate them. They skip responders only beside a request whose deadline has passed.
"""

from typing import Final

THEN_EVICT_ANNOTATION: Final = "usher.dev/then-evict"
