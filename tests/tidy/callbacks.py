"""Finds callbacks of the store's client and of workers that could run after their object is destroyed."""
import re
from collections.abc import Iterator

from cpp_text import calls_in, code_of, line_at

# These return no handle. Their last argument is the callback.
WITHOUT_HANDLE = (r"(?:(?:client|store)(?:_|\(\))?(?:\.|->)(?:call|get|list|list_all|create|merge_patch|remove)"
                  r"|workers(?:_|\(\))?(?:\.|->)run|kit::list_all)")
LAMBDA_WITH_THIS = r"\[(?=[^]]*\bthis\b)"


def unbound_lambdas(code: str) -> Iterator[int]:
    """Yields the position of each lambda that captures `this` and is passed as it is, directly or by a local name."""
    for call, arguments in calls_in(code, WITHOUT_HANDLE):
        last = arguments[-1]
        if direct := re.match(r"\s*" + LAMBDA_WITH_THIS, code[last]):
            yield last.start + direct.end() - 1
        elif name := re.fullmatch(r"\s*(?:std::move\()?(\w+)\)?", code[last]):
            function = code.rfind("\n}\n", 0, call.start()) + 1
            if defined := re.search(rf"auto {name[1]} =\s+{LAMBDA_WITH_THIS}", code[function:call.start()]):
                yield function + defined.end() - 1


def check_callbacks(name: str, text: str, findings: list[str]) -> None:
    if re.search(WITHOUT_HANDLE, text):
        findings.extend(f"{name}:{line_at(text, at)}: this callback can outlive its object; wrap it in Lifetime::bind()"
                        for at in unbound_lambdas(code_of(text)))
