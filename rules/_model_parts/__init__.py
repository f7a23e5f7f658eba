"""Parts that several models share, and the code that walks any model's fields."""
