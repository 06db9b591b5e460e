"""Give a body mesh procedural clothes, skin, hair and a face, for the rendered scenes.

The colour of a surface point depends only on its position in the rest pose, so the texture moves
with the body. The unnamed numbers in this module are choices of the drawing: sizes in metres, and
RGB values from 0 to 1.
"""

from dataclasses import dataclass, replace
from typing import Literal

import numpy as np
from jaxtyping import Float
from scipy.ndimage import map_coordinates

from benchmarks.scenes.skinning import Body, compute_normals

Pattern = Literal["plain", "stripes", "checks", "print"]

SKIN, TOP, TROUSERS, SHOES, HAIR = range(5)
THICKNESS_M = np.array([0, 0.012, 0.012, 0.008, 0.012])
LIGHT_SKIN = np.array([0.92, 0.72, 0.6])
DARK_SKIN = np.array([0.45, 0.29, 0.2])
NOISE_CELLS = 32


@dataclass(frozen=True)
class Outfit:
    """The clothes of a rendered person, without their colours.

    Attributes:
        top: The pattern of the shirt.
        trousers: The pattern of the trousers.
        long_sleeves: Whether the sleeves end at the wrists, and not on the upper arms.
        shorts: Whether the trousers end above the knees.
    """

    top: Pattern
    trousers: Pattern
    long_sleeves: bool = False
    shorts: bool = False


class Appearance:
    """The procedural texture of one body in one outfit, with random colours.

    Args:
        body: The undressed mesh in its rest pose.
        outfit: The patterns and the cut of the clothes.
        rng: The random generator for the colours and the noise.

    Attributes:
        body: The undressed mesh, as given.
        outfit: The clothes, as given.
        noise: A periodic 3D grid of Gaussian noise, for prints, folds and grain.
        colours: The RGB base colours of the skin, top, trousers, shoes and hair, shape (5, 3).
        attributes: For each vertex, its rest position in metres and its skinning weights for the
            arms and for the head, shape (V, 5). Interpolate them at surface points for `paint`.
        bridge: The rest position of the point between the eyes, in metres.
    """

    def __init__(self, body: Body, outfit: Outfit, rng: np.random.Generator) -> None:
        self.body, self.outfit = body, outfit
        self.noise = rng.normal(size=(NOISE_CELLS,) * 3)
        self.colours = np.array(
            [
                LIGHT_SKIN + rng.random() * (DARK_SKIN - LIGHT_SKIN),
                rng.uniform(0.15, 0.95, 3),
                rng.uniform(0.15, 0.4) + rng.uniform(-0.08, 0.12, 3),
                np.full(3, rng.choice([0.12, 0.9])),
                np.array([0.3, 0.2, 0.12]) * rng.uniform(0.3, 1.3),
            ]
        )
        arms = sum(body.sum_weights(body.find_bone(f"{side}_shoulder")) for side in "lr")
        head = body.sum_weights(body.bone_names.index("head"))
        # To be interpolated between the vertices for `paint`.
        self.attributes = np.c_[body.vertices, arms, head]
        skull = body.vertices[head > 0.5]
        nose = skull[skull[:, 2].argmax()]
        # The point between the eyes.
        self.bridge = np.array([0, nose[1] + 0.035, nose[2] - 0.025])

    def dress(self) -> Body:
        """Return a copy of the body mesh that is thickened where it has clothes, shoes or hair."""
        normals = compute_normals(self.body.vertices, self.body.faces)
        thickness = THICKNESS_M[self._segment(self.attributes)]
        return replace(self.body, vertices=self.body.vertices + thickness[:, None] * normals)

    def paint(self, attributes: Float[np.ndarray, "N 5"]) -> Float[np.ndarray, "N 3"]:
        """Compute the colour of points on the body's surface, before lighting.

        Args:
            attributes: The values of `self.attributes`, interpolated at N surface points.

        Returns:
            The albedo as RGB from 0 to about 1.
        """
        points, region = attributes[:, :3], self._segment(attributes)
        colour = self.colours[region]
        for garment, pattern in ((TOP, self.outfit.top), (TROUSERS, self.outfit.trousers)):
            ink = self._draw_pattern(pattern, points[region == garment])[:, None]
            base = self.colours[garment]
            contrast = 0.3 * base if base.mean() > 0.5 else 0.6 + 0.3 * base
            colour[region == garment] = base + ink * (contrast - base)

        x, y, z = (points - self.bridge).T
        for centre_x, centre_y, half_width, half_height, feature in (
            (0.032, 0.02, 0.022, 0.005, self.colours[HAIR]),  # eyebrows
            (0.031, 0, 0.015, 0.006, (0.85, 0.85, 0.82)),  # eyes
            (0.031, 0, 0.008, 0.008, (0.08, 0.06, 0.05)),  # irises
            (0, -0.068, 0.025, 0.008, self.colours[SKIN] * (0.75, 0.5, 0.55)),  # lips
        ):
            radius = np.hypot((np.abs(x) - centre_x) / half_width, (y - centre_y) / half_height)
            colour[(radius < 1) & (z > -0.05)] = feature

        # Even plain cloth has folds and some grain. Skin has much less.
        folds = self._sample_noise(points / (0.07, 0.025, 0.07)) + self._sample_noise(points / 0.01)
        return colour * (1 + np.where(region == SKIN, 0.02, 0.08) * folds)[:, None]

    def _segment(self, attributes: np.ndarray) -> np.ndarray:
        """Label surface points as skin, top, trousers, shoes or hair, from attributes (N, 5)."""
        x, y, z, arm, head = attributes.T
        shoulder, elbow, wrist, hip, knee, ankle = (
            self.body.locate(f"l_{name}")
            for name in ("shoulder", "elbow", "wrist", "hip", "knee", "ankle")
        )
        region = np.where(y > hip[1] + 0.07, TOP, TROUSERS)
        if self.outfit.shorts:
            region[y < knee[1] + 0.12] = SKIN
        region[y < ankle[1] + 0.03] = SHOES

        cuff = wrist if self.outfit.long_sleeves else shoulder + 0.6 * (elbow - shoulder)
        bare = (np.c_[np.abs(x), y, z] - cuff) @ (wrist - shoulder) > 0
        region[arm > 0.5] = np.where(bare, SKIN, TOP)[arm > 0.5]
        region[(head > 0.3) | (y > shoulder[1] + 0.03 + 0.7 * np.abs(x))] = SKIN
        # The hairline falls from the forehead to the nape.
        hairline = self.bridge[1] + 0.055 + np.clip(z - self.bridge[2] + 0.04, -0.12, 0)
        region[(head > 0.3) & (y > hairline)] = HAIR
        return region

    def _draw_pattern(self, pattern: Pattern, points: np.ndarray) -> np.ndarray:
        """Evaluate a cloth pattern at rest positions (N, 3): 0 is the base colour, 1 the other."""
        x, y, z = points.T
        if pattern == "stripes":
            return 1.0 * (y / 0.07 % 1 < 0.4)
        if pattern == "checks":
            return 0.5 * (y / 0.08 % 1 < 0.4) + 0.5 * ((x + 0.7 * z) / 0.08 % 1 < 0.4)
        if pattern == "print":
            return 1.0 * (self._sample_noise(points / 0.035) > 0.25)
        return np.zeros(len(points))

    def _sample_noise(self, cells: np.ndarray) -> np.ndarray:
        """Interpolate the periodic 3D noise at positions (N, 3), given in units of grid cells."""
        return map_coordinates(self.noise, cells.T, order=1, mode="grid-wrap")
