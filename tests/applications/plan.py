"""Decides by the seed what each incident is."""

import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, Protocol, TypeVar


@dataclass(frozen=True)
class Shape:
    changed: bool
    # When something harmless happens, relative to the fault.
    harmless: Literal["never", "before", "after"]


# A quarter have no change, and half of each sort have something harmless nearby. It follows a third of the changes.
DECK = [
    *[Shape(False, "never")] * 3, *[Shape(False, "before")] * 3,
    *[Shape(True, "never")] * 9, *[Shape(True, "before")] * 3, *[Shape(True, "after")] * 6,
]
MAX_NEW_TRIES = 2
MAX_USES = 2


class Fault(Protocol):
    @property
    def kind(self) -> str: ...


F = TypeVar("F", bound=Fault)


def shape_of(seed: int, application: str, number: int) -> Shape:
    """A dropped fault is replaced by another of the same shape, so the recorded incidents keep the proportions."""
    round_number, position = divmod(number - 1, len(DECK))
    return random.Random(f"{seed}/{application}/{round_number}").sample(DECK, len(DECK))[position]


def choose(faults: Sequence[F], recorded: Counter[str], dropped: set[str], tries: int, chance: random.Random) -> F | None:
    """Returns a fault that wasn't tried yet. Each kind is equally likely, however many faults it has.

    Two of three mistakes do no harm, and each try takes a minute. So after MAX_NEW_TRIES, a fault that did harm is used again.
    """
    usable = [fault for fault in faults if str(fault) not in dropped]
    new = [fault for fault in usable if str(fault) not in recorded]
    known = [fault for fault in usable if 0 < recorded[str(fault)] < MAX_USES]
    candidates = (known if tries >= MAX_NEW_TRIES else []) or new or usable
    if not candidates:
        return None
    kind = chance.choice(sorted({fault.kind for fault in candidates}))
    return chance.choice([fault for fault in candidates if fault.kind == kind])
