"""Finds the string literals with which C++ sources read fields, without a compiler.

The search starts at the calls of PRIMITIVES, and follows each key back through variables, constants and loops. If the key is a parameter,
that function is a reader too, and its calls are searched in turn. So a new helper needs no entry here.
"""
import functools
import re
from collections.abc import Iterator
from typing import NamedTuple

from cpp_text import calls_in, code_of


class Reader(NamedTuple):
    file: str  # declares it; "": any file can call it
    name: str
    key: int  # the index of the argument that names the field
    is_method: bool = False
    scope: range | None = None  # where in the file a lambda is visible


class Read(NamedTuple):
    file: str
    at: int  # the position of the literal
    parents: tuple[str, ...]  # the fields that lead to it, as far as the function shows them
    key: str  # a name or a dotted path


# Containers and strings have these methods too, so the receiver decides.
COMMON_METHODS = ("at", "contains", "erase", "stable_erase", "find")
PRIMITIVES = (
    Reader("schemas/lib/object.h", "field", 0, is_method=True),
    Reader("", "part_to_value", 2),
    Reader("", "part_to_json", 2),
    Reader("schemas/lib/base/json_fields.h", "make_object", 1),
    Reader("schemas/lib/base/json_fields.h", "make_array", 1),
    Reader("cli/compose/node.h", "text_of", 0, is_method=True),
    Reader("schemas/lib/structural/node.h", "property", 0, is_method=True),
    Reader("services/store/operation/selection.h", "equal_to", 0, is_method=True),
    *(Reader("", name, 0, is_method=True) for name in ("if_contains", "at_pointer", "find_pointer", *COMMON_METHODS)),
)
HAS_FIELDS = re.compile(r"\b(?:json::(?:object|value)|Json\w*|Checked|Members|Node|TypeInfo|BodyValue|(?:as|get|if)_object|"
                        r"(?:object|value)_in|make_object|\w*to_value|part_of|section_of|layout)\b|->type$")
# These take an object first, and return or read the very field that their key names. Other readers may look deeper.
DIRECT = r"(?:(?:value|object|array|text|string|number|flag|int)_in|make_(?:object|array)|(?:object|array)_at|part_of|section_of|part_to_value)"
LITERAL = re.compile(r'"((?:\\.|[^"\\])*)"')
# These need no call: a path from the root of an object, as in a comparison with changed fields, and a subscript whose result is read.
EVIDENT = (re.compile(r'"((?:spec|status|metadata)(?:\.\w+)+)\.?"'), re.compile(r'\["(\w+)"\]\.(?:as|get|if|is)_'))
BRACKET = re.compile(r"[][(){}]")
DECLARATION = re.compile(r"(?<![\w:])(?!(?:return|else|case|const|struct|class)\b)([\w:]+(?:<[^;(){}=]*>)?[&*]*) (\w+)(?:\[\])?( =(?!=)| :|[,;)({])")


class Source:
    def __init__(self, name: str, text: str) -> None:
        self.name, self.text = name, text
        self.includes = re.findall(r'^#include "(.*)"', text, re.M)
        self.called = set(re.findall(r"\b(\w+)\(", text))

    @functools.cached_property
    def code(self) -> str:
        return code_of(self.text)

    @functools.cached_property
    def brackets(self) -> dict[int, int]:
        """Maps the position of each opening bracket to that of its closing one, inner brackets first."""
        pairs, opened = {}, []
        for mark in BRACKET.finditer(self.code):
            if mark[0] in "([{":
                opened.append(mark.start())
            elif opened:
                pairs[opened.pop()] = mark.start()
        return pairs

    @functools.cached_property
    def declarations(self) -> dict[str, list[re.Match[str]]]:
        found: dict[str, list[re.Match[str]]] = {}
        for declared in DECLARATION.finditer(self.code):
            found.setdefault(declared[2], []).append(declared)
        return found

    def around(self, at: int) -> range:
        """Returns the innermost brackets around the position, or else the file."""
        return next((range(start, end) for start, end in self.brackets.items() if start < at <= end), range(len(self.code)))

    def end_of_statement(self, at: int) -> int:
        """Returns the position of the next semicolon or closing bracket on this level, or the end of the next block."""
        while at < len(self.code) and self.code[at] not in ";)}":
            at = self.brackets.get(at, at) + 1
            if self.code[at - 1] == "}":
                break
        return at

    def declaration(self, name: str, at: int) -> re.Match[str] | None:
        """Returns the declaration that the name refers to at the position."""
        for declared in reversed(self.declarations.get(name, ())):
            if declared.end() > at and not name.endswith("_"):  # members follow their uses
                continue
            scope = self.around(declared.start(2))
            end = self.end_of_statement(scope.stop + 1) if self.code[scope.start] == "(" else scope.stop
            if scope.start <= at < end:
                return declared
        return None

    def initializer(self, declared: re.Match[str] | None) -> slice | None:
        """Returns a variable's first value, or the range of its loop."""
        return slice(declared.end(), self.end_of_statement(declared.end())) if declared and declared[3] in (" =", " :") else None

    def receiver(self, method: int) -> slice | None:
        """Returns the expression before the dot or arrow that precedes the position."""
        if not self.code.endswith((".", "->"), 0, method):
            return None
        start = end = method - (1 if self.code[method - 1] == "." else 2)
        while self.code[start - 1].isspace():
            start -= 1
        while start > 0 and re.match(r"[\w.>:)\]-]", self.code[start - 1]):
            start = self.around(start - 1).start if self.code[start - 1] in ")]" else start - 1
        return slice(start, end)

    def has_fields(self, value: slice) -> bool:
        """Returns whether the expression, or the declaration of its variable, shows a type with named fields."""
        if self.code[value].endswith(("text", "key()", "_string()")):
            return False
        if HAS_FIELDS.search(self.code[value]):
            return True
        name = re.match(r"[\s*&(]*(\w+)", self.code[value])
        declared = self.declaration(name[1], value.start) if name else None
        first = self.initializer(declared)
        if declared and first and declared[1].startswith("auto") and first.stop < value.start:
            return self.has_fields(first)
        return bool(declared and HAS_FIELDS.match(declared[1].removeprefix("boost::").removeprefix("schema::")))

    def path_of(self, value: slice) -> tuple[str, ...]:
        """Returns the names of the fields that the expression was read from, the outermost first."""
        code = re.sub(r"(?:\.|->)(?:as|get|if)_(?:object|array)\(\)$", "", self.code[value])
        if name := re.fullmatch(r"[\s*&]*(\w+)", code):
            first = self.initializer(self.declaration(name[1], value.start))
            return self.path_of(first) if first and first.stop < value.start else ()
        for call, arguments in calls_in(code, rf"(?:^\s*(?:\w+::)*{DIRECT}|^\s*(\w+)(?:\.|->)(?:at|if_contains))"):
            key = LITERAL.fullmatch(self.text[value][arguments[-1]].strip())
            if key and arguments[-1].stop == len(code) - 1:
                start, stop = call.span(1) if call[1] else (arguments[0].start, arguments[0].stop)
                return (*self.path_of(slice(value.start + start, value.start + stop)), key[1])
        return ()

    def function_with(self, parameter: re.Match[str]) -> Reader | None:
        """Returns the function or named lambda that has this parameter."""
        start = self.around(parameter.start(2)).start
        head = self.code[self.code.rfind("\n", 0, start) + 1:start]
        if self.code[start] != "(" or re.search(r"\b(?:for|if|while) $", head):
            return None
        index = re.sub(r"<[^<>]*>", "", self.code[start:parameter.start()]).count(",")
        if named := re.search(r"(\w+) = \[.*\]$", head):
            return Reader(self.name, named[1], index, scope=self.around(start))
        named = re.search(r"(::)?(\w+)$", head)
        return Reader(self.name, named[2], index, bool(named[1]) or head.startswith(" ")) if named else None

    def origins(self, key: slice) -> Iterator[re.Match[str] | Reader]:
        """Yields the literals that the key can be, or the function that receives it."""
        code = self.code[key]
        if name := re.fullmatch(r"\s*(?:std::string\()?(\w+)\)?", code):
            declared = self.declaration(name[1], key.start)
            if declared and (function := self.function_with(declared)):
                yield function
            elif (first := self.initializer(declared)) and first.stop < key.start:
                yield from self.origins(first)
        elif plain := re.search(r"^[\s{},]*$|\?\s*:\s*$", code):
            yield from LITERAL.finditer(self.text, key.start + plain.start(), key.stop)

    def keys_for(self, reader: Reader, json_members: set[str]) -> Iterator[tuple[slice | None, slice]]:
        """Yields for each call of the reader its object, if the field is a direct member of it, and its key."""
        own = self.name.rpartition(".")[0] == reader.file.rpartition(".")[0]
        for call, arguments in calls_in(self.code, rf"{reader.name}(?<!\w{reader.name})"):
            if len(arguments) <= reader.key or (reader.scope and call.start() not in reader.scope):
                continue
            receiver = self.receiver(call.start())
            if receiver is None and (own or not reader.is_method):
                yield arguments[0] if re.fullmatch(DIRECT, reader.name) else None, arguments[reader.key]
            elif receiver and reader.is_method:
                # The type of a member is in another file, so its name must do. Strings have the same names, but only find().
                member = re.search(r"(?<=[.>])\w+$|\w+_$", self.code[receiver]) if reader.name != "find" else None
                likely = self.text[call.end()] == '"' and (reader.name == "at" or (member and member[0] in json_members))
                if reader.name not in COMMON_METHODS or likely or self.has_fields(receiver):
                    yield receiver if reader.key == 0 else None, arguments[reader.key]


def steps_of(key: str) -> list[str]:
    """Returns the names in a JSON pointer, or else the key."""
    return [step.replace("~1", "/") for step in key[1:].split("/") if not step.isdigit()] if key.startswith("/") else [key]


def reads_in(texts: dict[str, str]) -> set[Read]:
    """`texts` has the sources and headers by the names with which they are included."""
    sources = {name: Source(name, text) for name, text in texts.items()}

    @functools.cache
    def visible_from(name: str) -> set[str]:
        return {"", name}.union(*(visible_from(header) for header in sources[name].includes if header in sources))

    def declared(reader: Reader) -> Iterator[Reader]:
        yield reader
        if reader.file.endswith(".cc") and not reader.scope:
            folder = reader.file.rpartition("/")[0]
            yield from (reader._replace(file=header) for header in sources[reader.file].includes
                        if header.startswith(folder) and header in sources and reader.name in sources[header].called)

    reads = {Read(name, found.start(1), (), found[1]) for name, text in texts.items() for pattern in EVIDENT for found in pattern.finditer(text)
             if "// " not in text[text.rfind("\n", 0, found.start()) + 1:found.start()]}
    json_members = {member for text in texts.values() for member in re.findall(r"json::(?:object|value)&? (\w+);", text)}
    readers = list(PRIMITIVES)
    for reader in readers:  # grows as readers are found
        for source in sources.values():
            if reader.name not in source.called or reader.file not in ({source.name} if reader.scope else visible_from(source.name)):
                continue
            for parent, key in source.keys_for(reader, json_members):
                for origin in source.origins(key):
                    if isinstance(origin, Reader):
                        readers.extend(found for found in declared(origin) if found not in readers)
                    elif origin[1]:
                        parents = source.path_of(parent) if parent else ()
                        for step in steps_of(origin[1]):
                            reads.add(Read(source.name, origin.start(1), parents, step))
                            parents += (step,)
    return reads
