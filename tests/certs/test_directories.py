"""``usher certs`` loses no key, however its directory is named, moved, copied or damaged."""

import os
import shutil
from pathlib import Path

import pytest

from certs.contents import decode
from certs.store import DirectoryStore
from tests.cli.conftest import usher

__all__ = ["usher"]

FILES = ("ca.crt", "ca.key", "tls.crt", "tls.key")


@pytest.fixture
def certs(usher):
    def run(command, directory, *flags, exit_code=0):
        names = ("--name", "localhost") if command == "issue" else ()
        result = usher("certs", command, "--dir", directory, *names, *flags)
        assert result.exit_code == exit_code, result.stderr
        return result

    return run


def read(directory):
    return {name: Path(directory, name).read_bytes() for name in FILES}


def generations(directory):
    return set(Path(directory).glob("..generation-*"))


def assert_renewals_keep_the_ca(certs, directory):
    before = read(directory)
    for _ in range(3):
        certs("rotate", directory, "--leaf")
    after = read(directory)
    assert (after["ca.crt"], after["ca.key"]) == (before["ca.crt"], before["ca.key"])
    assert after["tls.key"] != before["tls.key"]
    certs("inspect", directory)


@pytest.mark.parametrize(
    ("spelling", "place"),
    [
        ("d", "d"),
        ("./d/", "d"),
        (".", "."),
        ("real/inner/..", "real"),
        ("missing/../d", "d"),
        ("with space/[a]*", "with space/[a]*"),
        ("link", "real/inner"),
        ("link/d", "real/inner/d"),
        ("link/../d", "real/d"),
        ("{here}/link/../d", "real/d"),
        ("dangling", "not/yet"),
    ],
)
def test_any_spelling_of_the_path_works(certs, tmp_path, spelling, place):
    Path("real/inner").mkdir(parents=True)
    Path("link").symlink_to("real/inner")
    Path("dangling").symlink_to("not/yet")
    directory = spelling.format(here=tmp_path)
    certs("issue", directory)
    assert_renewals_keep_the_ca(certs, directory)
    certs("rotate", directory)
    assert len(decode(read(place)).authorities) == 2
    assert decode(read(place)).signer is not None
    assert len(generations(place)) == 2


def test_moved_directory_works(certs):
    certs("issue", "d")
    Path("d").rename("moved")
    assert_renewals_keep_the_ca(certs, "moved")


def make_links_absolute(directory, names):
    for name in names:
        link = Path(directory, name)
        target = link.resolve()
        link.unlink()
        link.symlink_to(target)


@pytest.mark.parametrize("absolute", [(), ("..data",), FILES])
@pytest.mark.parametrize("keeps_links", [True, False])
def test_copy_works_and_leaves_the_original_alone(certs, absolute, keeps_links):
    certs("issue", "d")
    make_links_absolute("d", absolute)
    original = read("d")
    shutil.copytree("d", "copy", symlinks=keeps_links)
    assert_renewals_keep_the_ca(certs, "copy")
    assert read("d") == original
    shutil.rmtree("d")
    certs("inspect", "copy")


@pytest.mark.parametrize("absolute", [("..data",), FILES])
def test_issue_repairs_absolute_links_after_a_move(certs, absolute):
    certs("issue", "d")
    before = read("d")
    make_links_absolute("d", absolute)
    Path("d").rename("moved")
    certs("issue", "moved")
    assert read("moved") == before


def test_issue_repairs_a_copy_that_skipped_the_links(certs):
    certs("issue", "d")
    before = read("d")
    for name in (*FILES, "..data"):
        Path("d", name).unlink()
    for generation in generations("d"):
        if not (generation / "tls.key").read_bytes():
            os.utime(generation, (0, 0))  # the file system's clock may be too coarse
    certs("issue", "d")
    assert read("d") == before


def test_issue_recovers_the_ca_that_a_rotation_by_0_9_0_cut_off(certs):
    certs("issue", "d")
    before = read("d")
    certs("rotate", "d")
    shutil.rmtree(Path("d/..data").resolve())  # as 0.9.0 did on Python 3.12
    certs("inspect", "d", exit_code=1)
    assert "try 'usher certs issue'" in certs("rotate", "d", exit_code=2).stderr
    certs("issue", "d")
    assert read("d") == before


def test_issue_starts_again_if_only_dangling_links_are_left(certs):
    certs("issue", "d")
    for generation in generations("d"):
        shutil.rmtree(generation)
    certs("issue", "d")
    assert_renewals_keep_the_ca(certs, "d")


def test_deleting_the_four_files_starts_again_with_a_new_ca(certs):
    certs("issue", "d")
    before = read("d")
    for name in FILES:
        Path("d", name).unlink()
    certs("issue", "d")
    assert read("d")["ca.key"] != before["ca.key"]


def test_cleanup_keeps_the_files_of_the_user(certs):
    certs("issue", "d")
    Path("elsewhere").mkdir()
    Path("d/..generation-linked00").symlink_to("../elsewhere")
    Path("d/..generation-saved").mkdir()
    own = [
        Path("d/notes"),
        Path("d/..data/notes").resolve(),
        Path("d/..generation-saved/ca.key"),
        Path("elsewhere/ca.key"),
    ]
    for path in own:
        path.write_text("mine")
    assert_renewals_keep_the_ca(certs, "d")
    assert [path.read_text() for path in own] == ["mine"] * len(own)


def test_key_of_the_user_is_saved_before_it_is_replaced(certs):
    Path("d").mkdir()
    Path("d/ca.key").write_text("a key that Usher cannot use")
    certs("issue", "d")
    assert_renewals_keep_the_ca(certs, "d")
    (saved,) = Path("d").glob("..replaced-*/ca.key")
    assert saved.read_text() == "a key that Usher cannot use"
    assert saved.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("commands", [("issue", "rotate", "rotate"), ("issue", "issue", "rotate")])
def test_valid_key_pair_of_the_user_is_saved_although_the_first_write_keeps_it(certs, commands):
    certs("issue", "other")
    Path("d").mkdir()
    pair = {name: read("other")[name] for name in ("tls.crt", "tls.key")}
    for name, content in pair.items():
        Path("d", name).write_bytes(content)
    for command in commands:
        certs(command, "d", *(["--leaf"] if command == "rotate" else []))
    (backup,) = Path("d").glob("..replaced-*")
    assert {each.name: each.read_bytes() for each in backup.iterdir()} == pair


def test_ca_key_survives_when_the_directory_receives_the_pairs_of_a_secret(certs):
    certs("issue", "d")
    key = read("d")["ca.key"]
    for content in (b"1", b"2", b"3"):
        DirectoryStore(Path("d")).put({"tls.crt": content, "tls.key": content, "ca.crt": content})
    assert read("d")["ca.key"] == key


@pytest.mark.parametrize("command", [("issue", "new"), ("rotate", "d"), ("rotate", "d", "--leaf")])
@pytest.mark.parametrize("lost", ["content", "link"])
def test_command_fails_if_it_cannot_read_back_what_it_wrote(certs, monkeypatch, command, lost):
    certs("issue", "d")
    before = read("d"), generations("d")
    if lost == "content":
        monkeypatch.setattr(os, "fsync", lambda descriptor: os.ftruncate(descriptor, 0))
    else:
        monkeypatch.setattr(Path, "replace", lambda *_: None)
    result = certs(*command, exit_code=2)
    assert "cannot read back what was written" in result.stderr
    assert result.stdout == ""
    assert (read("d"), generations("d")) == before
