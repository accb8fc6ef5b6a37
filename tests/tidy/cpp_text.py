"""Finds calls and their arguments in C++ sources, without a compiler."""
import re
from collections.abc import Iterator

LITERAL_OR_COMMENT = re.compile(r'''R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\d)'(?:\\.|[^'\\])'|//[^\n]*''', re.DOTALL)
PUNCTUATION = re.compile(r"[][(){},]")


def code_of(text: str) -> str:
    """Returns the text with blanks in place of literals and comments, so that all positions stay."""
    return LITERAL_OR_COMMENT.sub(lambda found: re.sub(r".", " ", found[0]), text)


def calls_in(code: str, callee: str) -> Iterator[tuple[re.Match[str], list[slice]]]:
    """Yields each call of a function that matches the pattern, and where its arguments are. `code` comes from code_of()."""
    for call in re.finditer(callee + r"\(", code):
        depth, start, arguments = 1, call.end(), []
        for mark in PUNCTUATION.finditer(code, start):
            depth += (mark[0] in "([{") - (mark[0] in ")]}")
            if depth == 0 or (depth == 1 and mark[0] == ","):
                arguments.append(slice(start, mark.start()))
                start = mark.end()
            if depth == 0:
                yield call, arguments
                break


def line_at(text: str, position: int) -> int:
    return text.count("\n", 0, position) + 1
