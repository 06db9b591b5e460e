"""Tracking everybody in the frames of a video with the networks of MediaPipe Pose.

MediaPipe's own program tracks one person, and may jump to another one when they overlap. Here, the
network sees each person in an image in which the people in front of them are painted over.
"""

import math
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

import cv2
import numpy as np
from jaxtyping import Bool, Float, UInt8

from flowpose.arrays import RgbImage, Values
from flowpose.geometry.frames import warp_affine
from flowpose.geometry.skeletons import (
    FLOW_BONES,
    HIPS,
    MEDIAPIPE_33,
    METRO_14,
    SHOULDERS,
    convert_joints,
)
from flowpose.geometry.vectors import bone_lengths, norm
from flowpose.pose.estimation.mediapipe_pose import PEOPLE_SIDE, SIDE, Circle, MediaPipe

# The network for landmarks sees a square around the person's circle, with this margin. MediaPipe's
# own is 1.25; with less, the joints are more accurate in 3D. But the circle that the network then
# finds is too small by this factor, so without a correction, it would get ever smaller.
_MARGIN, _SHRINKS = 1.25 * 0.9, 0.965
# For a new person, the network first runs so many times, each time on the square found before.
_FIRST_LOOKS = 2
# New people are searched for only at this interval, s, because this takes longer than tracking one.
_DETECT_EVERY_S = 0.33
# Parts of the image in which nothing else moves than known people are searched at this interval, s.
_DETECT_STILL_S = 4
# Something moves in a part if the grey of this share of its px has changed by more than this level.
_MOVED_SHARE, _MOVED_LEVEL = 0.002, 25
# The network also takes chairs, trees and shadows for people. In these false detections, the
# lengths of the bones change all the time: on average by 10 % and more within 0.05 s. Those of
# people change by up to 6 % (10 people and 15 false detections in 7 videos). Below 10 Hz, both may
# change as much.
MOST_CHANGE, _WITHIN_S, _SLOW_HZ = 0.08, 0.05, 10
# Most false detections are the remains of somebody who was painted over. So a person who appears
# behind another is on trial for this time, s: they are dropped if they are lost, or if their bones
# change by more than this.
_TRIAL_S, _TRIAL_CHANGE = 0.5, 0.12
# Two bodies are the same if the mean distance of their joints is below this, in radii.
_SAME = 0.25
# If fewer of the joints are visible, the network only guesses.
_LEAST_SEEN = 0.5
# The network goes on to see people who have left the image. Head, neck and shoulders are 4 joints.
_FEWEST_INSIDE = 4
# Bodies with a smaller radius, in longer sides of the image, are false detections: the detector
# finds only people with twice this radius and more.
_SMALLEST = 0.05
# How long a lost person is searched for (s), how far away (radii), and the largest ratio of sizes.
_PATIENCE_S, _NEAR, _ALIKE = 1, 0.5, 1.4
# A person's motion is a moving average with this time constant, s.
_INERTIA_S = 0.15
# A person is slow if their joints move by less than this on average, radii per second.
_SLOW = 0.8
# The mean difference of the colours of two scenes, 0 to 1.
_CUT = 0.15
# Width of painted limbs, and radius of painted heads, in radii of the person's circle.
_LIMB, _HEAD = 0.14, 0.16
_Mask = UInt8[np.ndarray, "h w"]


@dataclass(frozen=True)
class Body:
    """A person in an image, as the network sees them."""

    joints_2d: Float[np.ndarray, "J 2"]  # px
    # In m, from the middle of the hips; x right, y down, z forward.
    joints_3d: Float[np.ndarray, "J 3"]
    confidence: Float[np.ndarray, "J"]  # 0 to 1
    circle: Circle
    outline: Float[np.ndarray, "14 2"]  # METRO_14 joints, px
    bones: Float[np.ndarray, "15"]  # lengths of LENGTH_BONES, m
    partly_hidden: bool  # whether other people were painted over in the network's input

    @property
    def radius(self) -> float:
        """Radius of the circle, px."""
        return float(np.hypot(*(self.circle[1] - self.circle[0])))

    def is_same(self, other: "Body") -> bool:
        """Whether two bodies are the same."""
        return self.distance(other) < _SAME * min(self.radius, other.radius)

    def distance(self, other: "Body") -> float:
        """The mean distance of the joints, px."""
        return float(norm(self.outline - other.outline).mean())

    def fills(self, circle: Circle) -> bool:
        """Whether a circle is nearly the same as that of this body."""
        return bool(norm(self.circle - circle).mean() < _SAME * self.radius)

    def is_near(self, other: "Body") -> bool:
        """Whether another body has a similar place and size, so that it may be the same person."""
        ratio = self.radius / other.radius
        away = np.linalg.norm(self.circle[0] - other.circle[0])
        return bool(away < _NEAR * self.radius and 1 / _ALIKE < ratio < _ALIKE)

    def overlaps(self, other: "Body") -> bool:
        """Whether the boxes around two bodies overlap."""
        first = np.maximum(self.outline.min(0), other.outline.min(0))
        last = np.minimum(self.outline.max(0), other.outline.max(0))
        return bool((first < last).all())


@dataclass
class Person:
    """A person who is tracked."""

    body: Body  # the body when it was last seen
    motion: Float[np.ndarray, "2"]  # motion of the middle of the hips, px per frame
    seen_at: int  # the number of that frame
    slow: bool  # whether the person moved slowly then
    lost: bool = False  # whether the person was not found in the last frame that was searched
    behind: bool = False  # whether somebody in front of them hid a part of the body
    # The lengths of the bones in all frames so far, while the person is on trial.
    trial: list[np.ndarray] = field(default_factory=list)

    def expected(self, frame: int) -> Body:
        """The body in a later frame, if its motion stays the same."""
        way = self.motion * (frame - self.seen_at)
        names = "circle", "outline", "joints_2d"
        return replace(self.body, **{name: getattr(self.body, name) + way for name in names})


class Followers:
    """Tracks everybody through `rate` frames per second, with a number for each person."""

    def __init__(self, networks: MediaPipe, rate: float) -> None:
        self._networks, self._rate = networks, rate
        self._detect_every = max(1, round(_DETECT_EVERY_S * rate))
        # For each part of the image: in which frame it was last searched, and its background then.
        self._searched: dict[tuple[int, int, int], tuple[int, np.ndarray]] = {}
        self._people: dict[int, Person] = {}
        self._bodies: dict[int, Body] = {}
        self._n_pictures = self._n_people = self._next_search = 0
        self._thumbnail: Values | None = None

    def __call__(self, picture: RgbImage) -> dict[int, Body]:
        """The people in the next frame. Whoever is lost for long gets a new number later."""
        if self._is_cut(picture):
            self._people = {}
        self._bodies = {}
        expected = {number: of.expected(self._n_pictures) for number, of in self._people.items()}
        for number, person in self._people.items():
            if not person.lost and not person.behind:
                self._follow(number, expected, picture)
        for number in expected.keys() - self._bodies.keys():
            in_front = [seen for seen in self._bodies.values() if seen.overlaps(expected[number])]
            body = self._look(picture, expected[number].circle, in_front) if in_front else None
            if body and self._is_new(body) and body.overlaps(expected[number]):
                self._bodies[number] = body
        if not self._bodies or self._n_pictures >= self._next_search:
            self._next_search = self._n_pictures + self._detect_every
            for circle in self._new_circles(picture):
                self._welcome(circle, expected, picture)
        self._remember()
        self._n_pictures += 1
        return self._bodies

    def skip_if_slow(self) -> bool:
        """Leave out the next frame, unless somebody could be lost. Returns whether it did."""
        searched = min((of.seen_at for of in self._people.values()), default=self._n_pictures)
        in_time = self._n_pictures + 1 - searched <= round(self._rate / _SLOW_HZ)
        skips = in_time and all(of.slow and not of.lost for of in self._people.values())
        self._n_pictures += skips
        return skips

    def _is_cut(self, picture: RgbImage) -> bool:
        """Whether the scene has changed since the previous frame."""
        before = self._thumbnail
        # Some rows and columns are enough, and much faster.
        some = cv2.resize(picture, (128, 128), interpolation=cv2.INTER_NEAREST)
        self._thumbnail = cv2.resize(some, (16, 16), interpolation=cv2.INTER_AREA).ravel() / 255
        return before is not None and bool(np.abs(self._thumbnail - before).mean() > _CUT)

    def _is_new(self, body: Body) -> bool:
        return not any(map(body.is_same, self._bodies.values()))

    def _follow(self, number: int, expected: dict[int, Body], picture: RgbImage) -> None:
        """Find a person at the expected place."""
        body = self._look(picture, expected[number].circle, [], expected=expected[number])
        if body is None:
            return
        # The network may jump to somebody in front. The person expected nearest gets the body.
        for other, seen in list(self._bodies.items()):
            if body.is_same(seen):
                if expected[other].distance(body) <= expected[number].distance(body):
                    return
                del self._bodies[other]
        self._bodies[number] = body

    def _welcome(self, circle: Circle, expected: dict[int, Body], picture: RgbImage) -> None:
        """Add the person in a new circle, who may have been lost before."""
        if any(known.fills(circle) for known in self._bodies.values()):
            return
        for rough in [True] * _FIRST_LOOKS + [False]:
            found = self._look(picture, circle, self._bodies.values(), rough)
            if found is None or not self._is_new(found):
                return
            body, circle = found, found.circle
        lost = [n for n in expected.keys() - self._bodies.keys() if expected[n].is_near(body)]
        # If several lost people are possible, the person gets a new number.
        number = lost[0] if len(lost) == 1 else self._n_people
        self._n_people += number == self._n_people
        self._bodies[number] = body

    def _remember(self) -> None:
        """Update the tracks for the next frame."""
        for number, body in self._bodies.items():
            before = self._people.get(number)
            motion, slow = np.zeros(2), False
            if before:
                frames = self._n_pictures - before.seen_at
                step = (body.circle[0] - before.body.circle[0]) / frames
                motion = step + np.exp(-frames / (_INERTIA_S * self._rate)) * (before.motion - step)
                slow = body.distance(before.body) < _SLOW * body.radius * frames / self._rate
                # Whoever might be a false detection is watched in all frames.
                change = float(np.abs(body.bones - before.body.bones).sum() / body.bones.sum())
                slow = slow and change < MOST_CHANGE / 2 and not before.trial
            others = [seen for other, seen in self._bodies.items() if other != number]
            behind = body.partly_hidden and any(map(body.overlaps, others))
            person = Person(body, motion, self._n_pictures, slow, behind=behind)
            self._people[number] = person
            if not before and behind:
                person.trial = [body.bones]
            elif not before:
                # The detector often sees the next person only when this one is painted over.
                self._searched = {}
            elif 0 < len(before.trial) < _TRIAL_S * self._rate:
                person.trial = [*before.trial, body.bones]
        for number, person in list(self._people.items()):
            person.lost = number not in self._bodies
            shaky = person.trial and change_of(np.array(person.trial), self._rate) > _TRIAL_CHANGE
            failed = shaky or (person.trial and person.lost)
            if failed or self._n_pictures - person.seen_at > _PATIENCE_S * self._rate:
                del self._people[number]

    def _look(
        self,
        picture: RgbImage,
        circle: Circle,
        in_front: Iterable[Body],
        rough: bool = False,
        expected: Body | None = None,
    ) -> Body | None:
        """The body in a circle; None if there is none, it is tiny, or most of it is hidden.

        The people `in_front` are painted over. A `rough` look runs the network only once.
        """
        # A point p of the upright square around the circle is at turn @ p + middle in the image.
        x, y = (circle[1] - circle[0]) * 2 * _MARGIN / SIDE
        turn = np.array([[-y, -x], [x, -y]])
        middle = circle[0] - turn @ [SIDE / 2, SIDE / 2]
        # With a black surrounding, the network would squeeze limbs that are outside into the image.
        square = warp_affine(picture, np.column_stack([turn, middle]), (SIDE, SIDE))
        back, scale = np.linalg.inv(turn), np.sqrt(np.linalg.det(turn))
        hidden = np.zeros((SIDE, SIDE), np.uint8)
        for other in in_front:
            _paint(hidden, (other.outline - middle) @ back.T, other.radius / scale)
        _cover(square, hidden)
        networks = self._networks
        near = None if expected is None else (expected.joints_2d - middle) @ back.T
        found = networks.body(square) if rough else networks.body_in_two_looks(square, near)
        if found is None:
            return None
        rows, circle = found
        circle = circle @ turn.T + middle
        circle[1] = circle[0] + (circle[1] - circle[0]) / _SHRINKS
        if np.linalg.norm(circle[1] - circle[0]) < _SMALLEST * max(picture.shape):
            return None
        outline = convert_joints(rows[:, :2], MEDIAPIPE_33, METRO_14)
        in_image = outline @ turn.T + middle
        inside = ((in_image >= 0) & (in_image < picture.shape[1::-1])).all(-1)
        if _outside(hidden, outline).mean() < _LEAST_SEEN or inside.sum() < _FEWEST_INSIDE:
            return None
        pixels, joints = rows[:, :2] @ turn.T + middle, rows[:, 2:5].copy()
        bones = bone_lengths(convert_joints(joints, MEDIAPIPE_33, METRO_14))
        joints[:, :2] = joints[:, :2] @ (turn / scale).T
        confidence = rows[:, 5] * _outside(hidden, rows[:, :2])
        return Body(pixels, joints, confidence, circle, in_image, bones, bool(hidden.any()))

    def _new_circles(self, picture: RgbImage) -> list[Circle]:
        """The circles of new people, found in the whole image and in parts of half its size."""
        height, width = picture.shape[:2]
        scale = 2 * PEOPLE_SIDE / max(height, width)
        size = (max(1, round(width * scale)), max(1, round(height * scale)))
        small = cv2.resize(picture, size, interpolation=cv2.INTER_AREA)
        hidden, around = np.zeros((2, *small.shape[:2]), np.uint8)
        for body in self._bodies.values():
            _paint(hidden, body.outline * scale, body.radius * scale)
            _paint(around, body.outline * scale, 4 * body.radius * scale)
        background = np.where(around, np.float32(np.nan), cv2.cvtColor(small, cv2.COLOR_RGB2GRAY))
        _cover(small, hidden)
        tiles = [tile for tile in _tiles(*size) if self._is_due(tile, background)]
        self._searched |= dict.fromkeys(tiles, (self._n_pictures, background))

        def circles_in(tile: tuple[int, int, int]) -> Float[np.ndarray, "n 2 2"]:
            x, y, side = tile
            part = small[y : y + side, x : x + side]
            part = np.pad(part, ((0, side - part.shape[0]), (0, side - part.shape[1]), (0, 0)))
            part = cv2.resize(part, (PEOPLE_SIDE, PEOPLE_SIDE), interpolation=cv2.INTER_AREA)
            return (self._networks.people(part) * side / PEOPLE_SIDE + [x, y]) / scale

        return [circle for found in self._networks.map(circles_in, tiles) for circle in found]

    def _is_due(self, tile: tuple[int, int, int], background: Float[np.ndarray, "h w"]) -> bool:
        """Whether to search a part of the image, whose grey levels are NaN around known people."""
        if tile not in self._searched or self._people.keys() - self._bodies.keys():
            return True
        (x, y, side), (frame, before) = tile, self._searched[tile]
        moved = np.abs(background - before)[y : y + side, x : x + side] > _MOVED_LEVEL
        interval = _DETECT_STILL_S * self._rate if self._bodies else self._detect_every
        return self._n_pictures - frame >= interval or bool(moved.mean() > _MOVED_SHARE)


def change_of(bones: Float[np.ndarray, "T 15"], rate: float) -> float:
    """By which part bones change within 0.05 s, at `rate` frames a second; 0 if too few."""
    apart = max(1, round(_WITHIN_S * rate))
    if rate < _SLOW_HZ or len(bones) < apart + 2:
        return 0.0
    return float(np.abs(bones[apart:] - bones[:-apart]).sum() / bones[apart:].sum())


def _tiles(width: int, height: int) -> list[tuple[int, int, int]]:
    """x, y and side of squares: one around the image, and overlapping ones of half that size."""
    columns, rows = (
        np.linspace(0, rest, 1 + math.ceil(2 * rest / PEOPLE_SIDE)).astype(int).tolist()
        for rest in (max(0, side - PEOPLE_SIDE) for side in (width, height))
    )
    return [(0, 0, 2 * PEOPLE_SIDE), *((x, y, PEOPLE_SIDE) for y in rows for x in columns)]


def _cover(picture: RgbImage, mask: _Mask) -> None:
    """Give the px of a mask the mean colour of the image."""
    if mask.any():
        picture[mask > 0] = cv2.mean(picture)[:3]


def _outside(mask: _Mask, points: Float[np.ndarray, "n 2"]) -> Bool[np.ndarray, "n"]:
    """Which points are outside a mask."""
    column, row = np.clip(points.round().astype(int), 0, SIDE - 1).T
    return np.asarray(mask[row, column] == 0)


def _paint(mask: _Mask, outline: Float[np.ndarray, "14 2"], radius: float) -> None:
    """Draw a body into a mask."""
    # Points that are far outside would overflow OpenCV's integers.
    points = np.clip(outline, -10 * SIDE, 10 * SIDE).round().astype(np.int32)
    cv2.fillConvexPoly(mask, cv2.convexHull(points[SHOULDERS + HIPS]), 255)
    cv2.polylines(mask, [*points[np.array(FLOW_BONES)]], False, 255, max(1, round(_LIMB * radius)))
    cv2.circle(
        mask, points[METRO_14.index["head"]].tolist(), max(1, round(_HEAD * radius)), 255, -1
    )
