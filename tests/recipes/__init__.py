"""Follows the recipes of README.md on a copy of the repository.

A ``test_*.py`` file follows one recipe with :class:`tests.recipes.tree.Tree`. It then runs a
``verify_*.py`` file in the copy, whose tests pass only after the recipe.
"""
