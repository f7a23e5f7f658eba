"""The nodes that are added during one trial, and what is left on each. No I/O."""

from collections import Counter
from dataclasses import dataclass, field

from cli.forecast.room.capacity import Amounts, Capacity, Shape, fits, subtract
from cli.forecast.scheduling.constraints import Constraints, Mark, PodSelector
from cli.forecast.scheduling.filters import PER_NODE_KEYS
from cli.forecast.scheduling.placement import Placement
from cli.forecast.scheduling.pools import NewNode, Pool
from cli.forecast.scheduling.replacements import Drain
from drain.objects.pod import Pod


@dataclass(slots=True, eq=False)
class AddedNode:
    pool: Pool
    new: NewNode
    free: Amounts
    marks: set[Mark] = field(default_factory=set)
    counted: Counter[PodSelector] = field(default_factory=Counter)

    def admits(self, shape: Shape) -> bool:
        """The drained node is empty, so each counted pod on this one adds to the skew."""
        own = shape.constraints
        spreads = (each for each in own.spreads if each.scope.topology_key in PER_NODE_KEYS)
        return (
            fits(shape.request, self.free)
            and self.marks.isdisjoint(own.conflicts)
            and all(self.counted[each.selector] < each.max_skew for each in spreads)
        )

    def host(self, own: Constraints) -> None:
        self.marks |= own.marks
        self.counted.update(own.counted_by)


class Growth:
    def __init__(self, drain: Drain, placement: Placement, capacity: Capacity) -> None:
        self._drain, self._placement, self._capacity = drain, placement, capacity
        self._added: dict[AddedNode, None] = {}
        self._counts = Counter[Pool]()
        self.headroom: dict[Pool, Amounts] = {}
        """What is left of the limits of each pool that has grown."""

    def find(self, pod: Pod, shape: Shape) -> AddedNode | None:
        """Prefer a node that was already added, and then one whose room is known."""
        for added in self._added:
            if added.admits(shape) and self._drain.can_use(pod, added.pool, added.new):
                return added
        unchecked = None
        for pool, new in self._drain.new_nodes(pod):
            if not self._can_add(pool, self._cost(new, shape)):
                continue
            added = self._empty_node(pool, new)
            if new.model is None:
                unchecked = unchecked or added
            elif added.admits(shape):
                return added
        return unchecked

    def place(self, shape: Shape, added: AddedNode) -> None:
        """Without a model, only the request counts toward the pool's limits."""
        pool = added.pool
        if added not in self._added:
            self.headroom[pool] = subtract(self._headroom_of(pool), self._cost(added.new, shape))
            if added.new.model:
                self._counts[pool] += 1
                self._added[added] = None
        added.free = subtract(added.free, shape.request)
        added.host(shape.constraints)

    def _empty_node(self, pool: Pool, new: NewNode) -> AddedNode:
        added = AddedNode(pool, new, self._capacity.free_when_new(new))
        for pod in new.daemons:
            added.host(self._placement.constraints[pod.key])
        return added

    def _can_add(self, pool: Pool, cost: Amounts) -> bool:
        has_spare_node = pool.spare_nodes is None or self._counts[pool] < pool.spare_nodes
        return has_spare_node and fits(cost, self._headroom_of(pool))

    def _cost(self, new: NewNode, shape: Shape) -> Amounts:
        return self._capacity.whole_size(new.model) if new.model else shape.request

    def _headroom_of(self, pool: Pool) -> Amounts:
        return self.headroom.get(pool) or self._capacity.limits(pool.headroom)
