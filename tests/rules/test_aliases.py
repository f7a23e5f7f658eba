"""The import hook behind the `_compat.py` tables."""

import sys
from importlib import import_module
from unittest import mock

import pytest

from rules._compat import aliases


@pytest.fixture(autouse=True)
def package(tmp_path, monkeypatch):
    (tmp_path / "shop/new").mkdir(parents=True)
    (tmp_path / "shop/old").mkdir()  # what git leaves behind when it holds a __pycache__
    (tmp_path / "shop/__init__.py").touch()
    (tmp_path / "shop/new/__init__.py").touch()
    (tmp_path / "shop/new/prices.py").write_text("TAX = 19")
    (tmp_path / "shop/cart.py").write_text("class Cart:\n size = 1\n def add(self): return 2")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "meta_path", list(sys.meta_path))
    monkeypatch.setattr(aliases, "_FINDER", aliases._AliasFinder())
    aliases.install({"shop.old": "shop.new", "shop.gone:Basket": "shop.cart:Cart"})
    aliases.install(
        {
            "shop.cart:VAT": "shop.new.prices:TAX",
            "shop.cart:Cart.put": "add",
            "shop.cart:Cart.count": "size",
        }
    )
    yield
    for name in [name for name in sys.modules if name.partition(".")[0] == "shop"]:
        del sys.modules[name]


def test_moved_name_is_imported_on_first_use():
    cart = import_module("shop.cart")
    assert "shop.new.prices" not in sys.modules
    assert cart.VAT == 19
    assert cart.__loader__.get_source("shop.cart").startswith("class Cart")


def test_submodules_of_a_moved_package_resolve_under_the_old_name():
    assert import_module("shop.old.prices").TAX == 19


def test_names_of_a_deleted_module_resolve():
    assert import_module("shop.gone").Basket is import_module("shop.cart").Cart


def test_renamed_members_are_forwarded():
    cart = import_module("shop.cart").Cart()
    cart.count = 5
    assert (cart.put(), type(cart).put(cart), cart.size) == (2, 2, 5)


def test_unknown_names_and_modules_still_fail():
    assert not hasattr(import_module("shop.cart"), "other")
    with pytest.raises(ModuleNotFoundError):
        import_module("shop.old.other")


def test_overriding_the_old_name_overrides_the_new_one():
    class Doubled(import_module("shop.cart").Cart):
        def put(self):
            return 2 * super().put()

    class PlusOne(Doubled):
        def put(self):
            return super().put() + 1

    assert (Doubled().add(), Doubled().put(), PlusOne().add()) == (4, 4, 5)


def test_the_old_name_calls_an_override_of_the_new_one():
    class Doubled(import_module("shop.cart").Cart):
        def add(self):
            return 2 * super().add()

    assert Doubled().put() == 4


@pytest.mark.parametrize(
    ("module", "names"),
    [
        ("shop.cart", {"Cart", "VAT"}),
        ("shop.gone", {"Basket"}),
        ("shop.old.prices", {"TAX"}),
    ],
)
def test_star_import_binds_old_names(module, names):
    scope = {}
    exec(f"from {module} import *", scope)
    assert scope.keys() - {"__builtins__"} == names


@pytest.mark.parametrize(("module", "name"), [("shop.old.prices", "TAX"), ("shop.cart", "VAT")])
def test_assignment_and_patching_reach_the_new_name(module, name):
    prices = import_module("shop.new.prices")
    with mock.patch(f"{module}.{name}", 7):
        assert prices.TAX == 7
    assert prices.TAX == 19
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(import_module(module), name, 7)
        patch.setattr(import_module(module), name, 8)
        assert prices.TAX == 8
    assert prices.TAX == 19
    setattr(import_module(module), name, 5)
    assert prices.TAX == 5


def test_other_assignments_stay_in_their_module():
    cart = import_module("shop.cart")
    cart.extra = 1
    assert vars(cart)["extra"] == 1
    del cart.extra
    assert not hasattr(cart, "extra")


def test_importing_an_old_submodule_leaves_the_new_package_alone():
    import_module("shop.old.prices")
    assert import_module("shop.new").prices.__name__ == "shop.new.prices"
