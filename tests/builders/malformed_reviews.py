"""Request bodies that are not valid AdmissionReviews, or whose object cannot be decoded."""

from typing import Any, Final

from tests.builders.reviews import creation, encoded, eviction_request, review

CREATION: Final = encoded(creation())


def with_request(**changes: Any) -> bytes:
    call = creation()
    call["request"] |= changes
    return encoded(call)


def with_object(**changes: Any) -> bytes:
    call = creation()
    call["request"]["object"] |= changes
    return encoded(call)


def with_root(**changes: Any) -> bytes:
    return encoded({**creation(), **changes})


def inserted(text: str) -> bytes:
    """Return a creation whose object has one more member, given as JSON text."""
    return CREATION.replace(b'"spec": {', f'{text}, "spec": {{'.encode("utf-8", "surrogatepass"))


def nested(depth: int) -> bytes:
    return inserted(f'"deep": {"[" * depth}{"]" * depth}')


def as_name(text: str) -> bytes:
    """Return a creation whose object has this JSON text as its name, which the rules read."""
    return with_object(metadata={"name": "?"}).replace(b'"?"', text.encode())


GENERATION: Final = with_object(metadata={"generation": 123456789})
BAD_BODIES: Final = {
    "empty": b"",
    "space": b"  \n",
    "garbage": b"\x00\xff\xfe",
    "number": b"7",
    "text": b'"AdmissionReview"',
    "list": b"[]",
    "list of reviews": b"[" + CREATION + b"]",
    "null": b"null",
    "true": b"true",
    "empty object": b"{}",
    "cut": CREATION[:-2],
    "trailing data": CREATION + b"{}",
    "trailing comma": CREATION[:-1] + b",}",
    "two reviews": CREATION + CREATION,
    "single quotes": CREATION.replace(b'"', b"'"),
    "comment": b"/* */" + CREATION,
    "byte order mark": b"\xef\xbb\xbf" + CREATION,
    "UTF-16": CREATION.decode().encode("utf-16"),
    "UTF-32": CREATION.decode().encode("utf-32"),
    "invalid UTF-8": CREATION.replace(b"web-0", b"web-\xff"),
    "overlong UTF-8": CREATION.replace(b"web-0", b"web-\xc0\xb0"),
    "encoded surrogate": CREATION.replace(b"web-0", b"web-\xed\xa0\x80"),
    "lone surrogate": inserted(r'"x": "\ud800"'),
    "lone surrogate in a key": inserted(r'"\udc00": 1'),
    "control character in a text": inserted('"x": "\n"'),
    "NaN": inserted('"x": NaN'),
    "Infinity": inserted('"x": Infinity'),
    "-Infinity": inserted('"x": -Infinity'),
    "leading zero": inserted('"x": 07'),
    "hexadecimal": inserted('"x": 0x7'),
    "nested 1000 deep": as_name("[" * 1000 + "]" * 1000),
    "nested 100000 deep": as_name("[" * 100_000 + "]" * 100_000),
    "objects nested 100000 deep": as_name('{"a":' * 100_000 + "1" + "}" * 100_000),
    "unclosed nesting": b"[" * 100_000,
    "apiVersion missing": with_root(apiVersion=None),
    "apiVersion unknown": with_root(apiVersion="admission.k8s.io/v2"),
    "apiVersion of another group": with_root(apiVersion="v1"),
    "apiVersion not a text": with_root(apiVersion=["admission.k8s.io/v1"]),
    "kind missing": with_root(kind=None),
    "kind unknown": with_root(kind="ConversionReview"),
    "kind not a text": with_root(kind={"AdmissionReview": 1}),
    "request missing": with_root(request=None),
    "request a list": with_root(request=[]),
    "request a text": with_root(request="x"),
    "request empty": with_root(request={}),
    "uid missing": with_request(uid=None),
    "uid empty": with_request(uid=""),
    "uid a number": with_request(uid=7),
    "uid an object": with_request(uid={}),
    "uid over 1 KiB": with_request(uid="x" * 1025),
    "uid over 1 KiB in bytes": with_request(uid="ä" * 513),
    "uid with newline": with_request(uid="a\nb"),
    "uid with NUL": with_request(uid="a\x00b"),
    "uid with DEL": with_request(uid="a\x7fb"),
    "uid with C1": with_request(uid="a\x9bb"),
    "operation missing": with_request(operation=None),
    "operation unknown": with_request(operation="PATCH"),
    "operation in lower case": with_request(operation="create"),
    "operation a wildcard": with_request(operation="*"),
    "operation a number": with_request(operation=1),
    "object null on CREATE": with_request(object=None),
    "object null on UPDATE": encoded(review("UPDATE", None, eviction_request())),
    "oldObject null on UPDATE": encoded(review("UPDATE", eviction_request())),
    "oldObject null on DELETE": encoded(review("DELETE")),
    "object a text": with_request(object="x"),
    "object a list": with_request(object=[]),
    "oldObject a list": encoded(review("UPDATE", eviction_request(), [])),
    "kind a text": with_request(kind="Eviction"),
    "kind's group a number": with_request(kind={"group": 1, "version": "v1", "kind": "Pod"}),
    "resource a text": with_request(resource="evictions"),
    "resource's name a list": with_request(resource={"resource": []}),
    "name a number": with_request(name=7),
    "namespace a list": with_request(namespace=[]),
    "subResource a bool": with_request(subResource=True),
    "dryRun a text": with_request(dryRun="true"),
    "dryRun a number": with_request(dryRun=1),
    "generation beyond a double": GENERATION.replace(b"123456789", b"1e400"),
    "generation of thousands of digits": GENERATION.replace(b"123456789", b"9" * 5000),
}
UNDECODABLE_OBJECTS: Final = {
    "metadata a text": with_object(metadata="x"),
    "labels a list": with_object(metadata={"labels": ["x"]}),
    "label a number": with_object(metadata={"labels": {"x": 1}}),
    "spec a text": with_object(spec="x"),
    "text as number": with_object(spec={"requester": 7}),
    "generation a float": with_object(metadata={"generation": 5.0}),
    "generation true": with_object(metadata={"generation": True}),
    "generation a text": with_object(metadata={"generation": "5"}),
    "generation over 63 bits": with_object(metadata={"generation": 2**63}),
    "controller a text": with_object(metadata={"ownerReferences": [{"controller": "true"}]}),
    "controller a number": with_object(metadata={"ownerReferences": [{"controller": 1}]}),
}
