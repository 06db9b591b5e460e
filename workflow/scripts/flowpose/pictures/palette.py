"""The colours of figures and their meaning.

They are from the palette of Okabe and Ito, for people with any colour vision.
"""

BLACK, GREEN, BLUE, SKY_BLUE = "#000000", "#009E73", "#0072B2", "#56B4E9"
VERMILION, ORANGE, PURPLE = "#D55E00", "#E69F00", "#CC79A7"

# In drawing order.
COLOURS = {"truth": BLACK, "pose": GREEN, "before": VERMILION, "after": BLUE}
SIDE_COLOURS = {"right": VERMILION, "left": BLUE}
BETWEEN = SKY_BLUE


def rgb(colour: str) -> tuple[int, int, int]:
    """RGB of a colour, 0 to 255."""
    red, green, blue = bytes.fromhex(colour[1:])
    return red, green, blue


def after_cycles(n: int) -> str:
    """The name of the state after n cycles."""
    return f"after {n} cycle" + ("s" if n > 1 else "")
