"""A recording stores tuples as JSON arrays, so the order of their fields is a storage format.

A new field goes last, and has a default. A replay cannot find a swap of two fields whose recorded
values are equal.
"""

from msgspec import inspect

from webhook.recording.entry import _RecordedLookups

STORED_ORDER = {
    "Permission": ("verb", "group", "resource", "namespace", "names", "subresource"),
    "LivePod": ("uid", "is_terminal", "is_grouped", "is_mirror", "is_daemon"),
    "NamedPod": ("name", "pod"),
    "PodsByNameAndUid": ("named", "bearer"),
    "EvictPermissionResult": ("pod", "is_granted"),
}


def named_tuples(node):
    """Yield each named tuple in a type that msgspec has inspected."""
    if isinstance(node, inspect.NamedTupleType):
        yield node.cls
    if isinstance(node, (inspect.Type, inspect.Field)):
        for name in node.__struct_fields__:
            yield from named_tuples(getattr(node, name))
    elif isinstance(node, tuple):
        for each in node:
            yield from named_tuples(each)


def test_every_tuple_in_a_recording_keeps_the_order_of_its_fields():
    stored = named_tuples(inspect.type_info(_RecordedLookups))
    assert {each.__name__: each._fields for each in stored} == STORED_ORDER
