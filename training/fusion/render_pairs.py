"""Render the image pairs on which the fusion network is trained: `make fusion-pairs`.

    python -m training.fusion.render_pairs FOLDER

Each pair shows a synthetic person, moved by motion capture, among flat moving objects and in front
of a random background (docs/explanations/fusion.md). FOLDER gets the subfolders training and
validation, with one folder per body and one npz file per pair. A file has the two images, their
true optical flow, the person's mask and the joints. An interrupted run continues with the bodies
that are unfinished.

The unnamed numbers in this module are the ranges of random choices.
"""

import argparse
from concurrent.futures import ProcessPoolExecutor
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import pandas as pd
from jaxtyping import Float
from numpy.random import Generator
from scipy.spatial.transform import Rotation
from tqdm import tqdm

from benchmarks.scenes.clothing import TOP, TROUSERS, Appearance, Outfit
from benchmarks.scenes.rasterizer import Camera, rasterize
from benchmarks.scenes.skinning import (
    Body,
    compute_joints,
    compute_normals,
    load_body,
    measure_leg_ratio,
    pose_body,
)
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import warp
from training.fusion import compositing
from training.fusion.compositing import GRID, SIZE_PX, Layer, log_uniform

MOCAP = Path(__file__).parents[2] / "resources/mocap/feet"
# These people are left out, because the rendered scenes of the benchmarks use their motions.
BENCHMARK_PEOPLE = {"cmu13", "cmu14", "cmu16", "cmu17", "cmu35", "cmu55", "cmu135", "prmd01"}
VALIDATION_PEOPLE = {"cmu05", "cmu56", "cmu128", "cmu143", "accadM1", "prmd06"}
# A group is all pairs of one body. Each of its motions is composited with several backgrounds.
N_GROUPS = {"validation": 3, "training": 24}
MOTIONS_PER_GROUP, PAIRS_PER_MOTION = 18, 5
SUPERSAMPLING = 2


class RenderedPerson(NamedTuple):
    """A person who has been rendered in two frames, without a background.

    Attributes:
        layer: The colours, the opacity and the flow of the person.
        joints_3d: The `METRO_14` joints in camera coordinates, in metres.
        joints_2d: The `METRO_14` joints in the image, in pixels.
    """

    layer: Layer
    joints_3d: Float[np.ndarray, "2 14 3"]
    joints_2d: Float[np.ndarray, "2 14 2"]

    def reverse(self) -> "RenderedPerson":
        """Return the person with the two frames exchanged, so that the motion plays backward."""
        layer = Layer(self.layer.rgba[::-1], self.layer.flows[::-1])
        return RenderedPerson(layer, self.joints_3d[::-1], self.joints_2d[::-1])


@cache
def load_motions(split: str) -> dict[str, Float[np.ndarray, "T 18 3"]]:
    """Read the motion capture for the training or the validation pairs.

    The people whose motions appear in the benchmark scenes are left out of both.

    Args:
        split: "training" or "validation".

    Returns:
        The joints of each clip by its name, at 30 Hz in metres.
    """
    index = pd.read_csv(MOCAP / "index.tsv", sep="\t")
    index = index[~index.person.isin(BENCHMARK_PEOPLE)]
    names = index["clip"][index.person.isin(VALIDATION_PEOPLE) == (split == "validation")]
    with np.load(MOCAP / "clips.npz") as clips:
        return {name: clips[name] / 1000 for name in names}


def pick_motion(rng: Generator, split: str) -> Float[np.ndarray, "2 18 3"]:
    """Pick two poses that are 1/30 to 1/10 s apart from a random clip of motion capture.

    Poses with fast limbs are preferred, because they are rare. A random part of the hips' motion is
    removed, as if the camera followed the person.

    Args:
        rng: The random generator for all choices.
        split: "training" or "validation".

    Returns:
        The joints in metres, centred on the origin.
    """
    clips, min_speed_m_s = list(load_motions(split).values()), rng.uniform(0, 1.4)
    while True:
        clip, step = clips[rng.integers(len(clips))], rng.choice([1, 2, 3])
        start = rng.integers(len(clip) - step)
        poses = clip[[start, start + step]]
        hips = poses[:, 2:4].mean(1, keepdims=True)
        if 30 / step * norm(np.diff(poses - hips, axis=0)).mean() > min_speed_m_s:
            # The camera may follow the person.
            poses -= rng.random() ** 2 * hips
            return poses - poses.mean((0, 1))


def place_camera(rng: Generator) -> Camera:
    """Sample a camera that looks at a person at the origin, from any side and 2.5 to 7 m away.

    The zoom is random, so that the person is often larger than the image. The camera's resolution
    is `SUPERSAMPLING` times that of the final images.
    """
    px_per_m = log_uniform(rng, 75, 300)
    angles = rng.normal(0, 0.1), np.pi + rng.normal(-0.1, 0.22), rng.uniform(0, 2 * np.pi)
    rotation, distance_m = Rotation.from_euler("zxy", angles).as_matrix().T, rng.uniform(2.5, 7)
    position = rng.normal(0, [0.05, px_per_m / 1200, 0.05]) - distance_m * rotation[2]
    size = SUPERSAMPLING * SIZE_PX[0], SUPERSAMPLING * SIZE_PX[1]
    return Camera(rotation, position, SUPERSAMPLING * px_per_m * distance_m, size)


def choose_clothes(rng: Generator, body: Body) -> Appearance:
    """Choose random clothes for a body, mostly plain and often dark, as real clothes are.

    Args:
        rng: The random generator for the patterns, the cut and the colours.
        body: The undressed mesh in its rest pose.
    """
    patterns = rng.choice(["plain"] * 6 + ["print", "print", "checks", "stripes"], 2).tolist()
    appearance = Appearance(body, Outfit(*patterns, *(rng.random(2) < 0.4)), rng)
    appearance.noise *= log_uniform(rng, 0.2, 2.5)
    for garment in TOP, TROUSERS:
        colour = log_uniform(rng, 0.06, 0.9) * (1 + rng.random() * rng.normal(0, 0.5, 3))
        appearance.colours[garment] = colour.clip(0.02, 1)
    return appearance


def render_person(
    rng: Generator, body: Body, motion: Float[np.ndarray, "2 18 3"]
) -> RenderedPerson:
    """Render a body in two poses, with random clothes, light and camera.

    Args:
        rng: The random generator for all choices.
        body: The undressed mesh in its rest pose.
        motion: The motion capture joints of both frames, in metres.

    Returns:
        The person's layer with its forward and backward flow, and the true joints.
    """
    camera, appearance = place_camera(rng), choose_clothes(rng, body)
    body, motion = appearance.dress(), motion * measure_leg_ratio(body, motion[0])
    # Waves on the surface stand for wide clothes and hair that swing.
    phases = body.vertices @ rng.normal(0, 7, (3, 4)) + rng.uniform(0, 7, 4)
    amplitude_m, meshes = 0.09 * rng.random() ** 2, []
    for pose in motion:
        vertices, _ = pose_body(body, pose)
        normals = compute_normals(vertices, body.faces)
        waves = np.sin(phases + rng.normal(0, 0.15, 4)).mean(1, keepdims=True).clip(0)
        meshes.append((vertices + amplitude_m * waves * normals, normals))

    light, ambient = rng.normal([0, 1, 0] - camera.rotation[2]), rng.uniform(0.2, 0.8)
    light *= (1.15 - ambient) / norm(light)
    pixels, images, flows = camera.list_pixels(), [], []
    for (vertices, normals), (other_vertices, _) in zip(meshes, meshes[::-1], strict=True):
        fragments = rasterize(vertices, body.faces, camera, pixels)
        shading = ambient + np.maximum(fragments.interpolate(normals) @ light, -0.1)
        albedo = appearance.paint(fragments.interpolate(appearance.attributes))
        flow = camera.project(fragments.interpolate(other_vertices)) - pixels[fragments.index]
        canvas = np.zeros((*camera.size[::-1], 6), np.float32)
        values = np.c_[albedo * shading[:, None], np.ones(len(flow)), flow / SUPERSAMPLING]
        canvas.reshape(-1, 6)[fragments.index] = values
        images.append(cv2.resize(canvas[..., :4], SIZE_PX, interpolation=cv2.INTER_AREA))
        samples = canvas[::SUPERSAMPLING, ::SUPERSAMPLING]
        flows.append(compositing.extend_flow(samples[..., 4:], samples[..., 3] > 0))

    joints = compute_joints(body, motion)
    return RenderedPerson(
        Layer(np.array(images), np.array(flows)),
        np.array([camera.transform(pose) for pose in joints]),
        np.array([camera.project(pose) for pose in joints]) / SUPERSAMPLING,
    )


def make_background(rng: Generator, person: RenderedPerson) -> Layer:
    """Make a background layer with a random texture and a random smooth motion.

    A few backgrounds are plain. These do not move, because the images could not show their motion.

    Args:
        rng: The random generator for all choices.
        person: The rendered person, whose colours the texture may reuse.
    """
    is_plain = rng.random() < 0.06
    contrast = 0.03 * rng.random() if is_plain else rng.uniform(0.3, 1.3)
    texture = compositing.draw_texture(rng, contrast, person.layer)
    if rng.random() < 0.35:
        # Plain ground or sky moves with the rest of the image.
        direction = rng.normal([0, rng.choice([-1, 1])], 0.3)
        is_ground = (GRID - rng.uniform(0.3, 0.7, 2) * SIZE_PX) @ direction > 0
        ground = compositing.draw_texture(rng, 0.1 * rng.random() ** 2, person.layer)
        texture = cv2.GaussianBlur(np.where(is_ground[..., None], ground, texture), (0, 0), 0.5)
    speed_px = 0 if is_plain or rng.random() < 0.25 else log_uniform(rng, 0.5, 25)
    is_pan = rng.random() < 0.3
    flow = compositing.draw_motion(rng, 0 if is_pan else speed_px, np.divide(SIZE_PX, 2))
    flow += rng.normal(0, speed_px, 2).astype(np.float32)
    return compositing.move_texture(texture, np.ones(GRID.shape[:2], np.float32), flow)


def make_object(rng: Generator, person: RenderedPerson, background: Layer) -> Layer:
    """Make a layer with a random object that moves with the person, with the room, or by itself.

    Args:
        rng: The random generator for all choices.
        person: The rendered person, to one of whose joints the object may be attached.
        background: The background layer, whose motion the object may follow with parallax.
    """
    centre, speed_px = rng.uniform(0, SIZE_PX), log_uniform(rng, 1, 35)
    match rng.integers(3):
        case 0:
            start, centre = person.joints_2d[:, rng.choice([2, 3, 6, 6, 11, 11, 12, 13])]
            flow = (
                centre - start + compositing.draw_motion(rng, min(norm(centre - start), 30), start)
            )
        case 1:
            flow = rng.uniform(0.5, 1.8) * background.flows[0]
        case _:
            flow = rng.normal(0, speed_px, 2) + compositing.draw_motion(rng, 2 * speed_px, centre)
    texture = compositing.draw_texture(rng, rng.uniform(0.1, 1.2), person.layer)
    return compositing.move_texture(
        texture, compositing.draw_outline(rng, centre), flow.astype(np.float32)
    )


def freeze(person: RenderedPerson, flow: Float[np.ndarray, "H W 2"]) -> RenderedPerson:
    """Make a rendered person stand still in the scene, so that they move only with the background.

    Args:
        person: The rendered person, whose second frame is retained.
        flow: The forward flow of the background in pixels.

    Returns:
        The person with a new first frame, which is the second one warped by the flow.
    """
    rgba, ends = person.layer.rgba[1], person.joints_2d[1]
    x, y = ends.clip(0, np.subtract(SIZE_PX, 1)).astype(int).T
    layer = Layer(np.array([warp(rgba, flow), rgba]), np.array([flow, -flow]))
    return RenderedPerson(layer, person.joints_3d[[1, 1]], np.array([ends - flow[y, x], ends]))


def make_pair(
    rng: Generator, person: RenderedPerson, bystander: RenderedPerson
) -> dict[str, np.ndarray]:
    """Composite a rendered person with a random background and objects into a training pair.

    Args:
        rng: The random generator for all choices.
        person: The main person, to whom the mask and the joints belong.
        bystander: Another rendered person, who appears in a quarter of the pairs.

    Returns:
        The arrays of the pair by name: the two RGB `images`, shape (2, H, W, 3); the true forward
        `flow` in pixels, shape (H, W, 2); the mask of the visible `person` in the first image; and
        the person's `joints_3d` in metres and `joints_2d` in pixels, for both frames.
    """
    background = make_background(rng, person)
    if rng.random() < 0.06:
        person = freeze(person, background.flows[0])
    elif rng.random() < 0.4:
        compositing.cast_shadow(rng, person.layer, background)
    others = [make_object(rng, person, background) for _ in range(rng.choice([0, 0, 1, 2, 3, 5]))]
    if rng.random() < 0.25:
        shift = rng.integers(-40, 40), rng.integers(30, SIZE_PX[0] - 30)
        others.append(Layer(*(np.roll(part, shift, (1, 2)) for part in bystander.layer)))
    n_behind = rng.binomial(len(others), 0.65)
    stack = [background, *others[:n_behind], person.layer, *others[n_behind:]]

    flow, mask = np.zeros_like(GRID), np.zeros(GRID.shape[:2], bool)
    for layer in stack:
        covered = layer.rgba[0, ..., 3] >= 0.5
        np.copyto(flow, layer.flows[0], where=covered[..., None])
        mask[covered] = layer is person.layer
    return {
        "images": compositing.film(rng, stack),
        "flow": flow.astype(np.float16),
        "person": mask,
        "joints_3d": person.joints_3d,
        "joints_2d": person.joints_2d,
    }


def render_group(folder: Path, split: str, group: int) -> None:
    """Render and write the 90 image pairs of one random body, unless they exist already.

    Args:
        folder: The root of the output. The pairs go to `<split>/<group>`, which appears only when
            it is complete.
        split: "training" or "validation".
        group: The number of the body, which seeds the random choices together with the split.
    """
    finished, unfinished = folder / split / f"{group:03d}", folder / f".{split}{group}"
    if finished.exists():
        return
    for path in finished.parent, unfinished:
        path.mkdir(parents=True, exist_ok=True)
    rng = np.random.default_rng([list(N_GROUPS).index(split), group])
    shape = {name: rng.random() for name in ("gender", "weight", "muscle")}
    body = load_body(shape | {"age": rng.uniform(0.55, 0.9), "height": rng.uniform(0.3, 0.55)})
    people = [render_person(rng, body, pick_motion(rng, split)) for _ in range(MOTIONS_PER_GROUP)]
    for n, person in enumerate(people):
        for k in range(PAIRS_PER_MOTION):
            pair = make_pair(rng, person.reverse() if k % 2 else person, people[n - 1 - k])
            np.savez(unfinished / f"{n:02d}-{k}.npz", **pair)
    unfinished.rename(finished)


def main() -> None:
    """Render the validation and the training pairs of all bodies, with one process per core."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the pairs are written")
    parser.add_argument("--split", choices=N_GROUPS, help="render only this split")
    args = parser.parse_args()
    with ProcessPoolExecutor(initializer=partial(cv2.setNumThreads, 1)) as pool:
        # anny writes its cache on first use. Only one process should do that.
        pool.submit(load_body, {}).result()
        for split in [args.split] if args.split else N_GROUPS:
            n_groups = N_GROUPS[split]
            groups = pool.map(partial(render_group, args.folder, split), range(n_groups))
            list(tqdm(groups, f"rendering for the {split}", n_groups, unit="body"))


if __name__ == "__main__":
    main()
