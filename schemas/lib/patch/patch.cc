// RFC 6902 and RFC 7386.
#include "schemas/lib/patch/patch.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kubus::patch {
namespace {

constexpr size_t kMaxOperations = 10'000;
// Copies can double a document with each operation. Kubernetes has the same limit.
constexpr size_t kMaxCopied = 3 << 20;
constexpr size_t kMaxDepth = 400;
// Each operation can move a large value or shift a long list.
constexpr size_t kMaxMoved = 32 << 20, kMaxShifted = 200'000'000;

// Returns the reference tokens of a JSON pointer; nullopt if it is malformed.
std::optional<std::vector<std::string>> tokens_of(std::string_view pointer) {
  std::vector<std::string> out;
  if (pointer.empty()) return out;
  if (pointer.front() != '/') return std::nullopt;
  out.emplace_back();
  for (size_t i = 1; i < pointer.size(); ++i) {
    if (pointer[i] == '/') {
      out.emplace_back();
    } else if (pointer[i] != '~') {
      out.back() += pointer[i];
    } else if (i + 1 < pointer.size() && (pointer[i + 1] == '0' || pointer[i + 1] == '1')) {
      out.back() += pointer[++i] == '0' ? '~' : '/';
    } else {
      return std::nullopt;
    }
  }
  return out;
}

// An index into `size` places: "1", "01", or "-1" for the last one, as Kubernetes' patch library
// reads them. nullopt: not a number, or out of range.
std::optional<size_t> index_of(std::string_view token, size_t size) {
  if (token.starts_with('+')) token.remove_prefix(1);
  int64_t index = 0;
  auto [end, error] = std::from_chars(token.data(), token.data() + token.size(), index);
  if (error != std::errc() || end != token.data() + token.size()) return std::nullopt;
  if (index < 0) index += static_cast<int64_t>(size);
  if (index < 0 || static_cast<uint64_t>(index) >= size) return std::nullopt;
  return static_cast<size_t>(index);
}

json::value* step_into(json::value& at, std::string_view token) {
  if (json::object* object = at.if_object()) return object->if_contains(token);
  if (json::array* array = at.if_array()) {
    std::optional<size_t> index = index_of(token, array->size());
    return index ? &(*array)[*index] : nullptr;
  }
  return nullptr;
}

json::value* find(json::value& doc, const std::vector<std::string>& path, size_t depth) {
  json::value* at = &doc;
  for (size_t i = 0; at != nullptr && i < depth; ++i) at = step_into(*at, path[i]);
  return at;
}

bool add(json::value& doc, const std::vector<std::string>& path, json::value value) {
  if (path.empty()) {
    doc = std::move(value);
    return true;
  }
  json::value* parent = find(doc, path, path.size() - 1);
  if (parent == nullptr) return false;
  if (json::object* object = parent->if_object()) {
    object->insert_or_assign(path.back(), std::move(value));
    return true;
  }
  json::array* array = parent->if_array();
  if (array == nullptr) return false;
  std::optional<size_t> at =
      path.back() == "-" ? array->size() : index_of(path.back(), array->size() + 1);
  if (!at) return false;
  array->insert(array->begin() + *at, std::move(value));
  return true;
}

bool remove(json::value& doc, const std::vector<std::string>& path) {
  if (path.empty()) return false;
  json::value* parent = find(doc, path, path.size() - 1);
  if (parent == nullptr) return false;
  if (json::object* object = parent->if_object()) return object->erase(path.back()) == 1;
  json::array* array = parent->if_array();
  std::optional<size_t> at = array == nullptr ? std::nullopt : index_of(path.back(), array->size());
  if (!at) return false;
  array->erase(array->begin() + *at);
  return true;
}

const json::value kNull;

struct Operation {
  std::string op;
  std::string pointer;
  std::vector<std::string> path, from;
  const json::value* value = &kNull;
};

Result<Operation> read_operation(const json::value& item, const std::string& where) {
  auto malformed = [&](std::string_view what) {
    return Error(Code::kBadRequest, "malformed JSON patch: " + where + ": " + std::string(what));
  };
  const json::object* object = item.if_object();
  if (object == nullptr) return malformed("an object is expected");
  auto text = [&](std::string_view key) -> std::optional<std::string> {
    const json::value* v = object->if_contains(key);
    if (v == nullptr || !v->is_string()) return std::nullopt;
    return std::string(v->get_string());
  };
  Operation out;
  std::optional<std::string> op = text("op"), path = text("path"), from = text("from");
  if (!op) return malformed("op is missing");
  if (!path) return malformed("path is missing");
  std::optional<std::vector<std::string>> tokens = tokens_of(*path);
  if (!tokens) return malformed("path is not a JSON pointer");
  out.op = *op;
  out.pointer = *path;
  out.path = *std::move(tokens);
  if (const json::value* value = object->if_contains("value")) out.value = value;
  bool copies = out.op == "move" || out.op == "copy";
  if (copies) {
    std::optional<std::vector<std::string>> source = from ? tokens_of(*from) : std::nullopt;
    if (!source) return malformed("from is missing or not a JSON pointer");
    out.from = *std::move(source);
  }
  return out;
}

bool starts_with(const std::vector<std::string>& path, const std::vector<std::string>& prefix) {
  return prefix.size() < path.size() && std::equal(prefix.begin(), prefix.end(), path.begin());
}

// The value at `path`. An absent member of an existing object reads as null, as in Kubernetes'
// patch library. nullptr: the path leads through something that doesn't exist.
const json::value* read(json::value& doc, const std::vector<std::string>& path) {
  if (const json::value* there = find(doc, path, path.size())) return there;
  const json::value* parent = find(doc, path, path.size() - 1);
  return parent != nullptr && parent->is_object() ? &kNull : nullptr;
}

// Unlike the RFC, replaces absent members of objects too.
bool replace(json::value& doc, const std::vector<std::string>& path, const json::value& value) {
  if (json::value* there = find(doc, path, path.size())) {
    *there = value;
    return true;
  }
  json::value* parent = find(doc, path, path.size() - 1);
  return parent != nullptr && parent->is_object() && add(doc, path, value);
}

struct Extent {
  size_t bytes = 0, depth = 0;
};

Extent extent_of(const json::value& value) {
  Extent out{sizeof value, 1};
  auto include = [&](const json::value& child) {
    Extent inner = extent_of(child);
    out.bytes += inner.bytes;
    out.depth = std::max(out.depth, inner.depth + 1);
  };
  if (const json::string* text = value.if_string()) out.bytes += text->size();
  if (const json::array* array = value.if_array()) {
    for (const json::value& element : *array) include(element);
  } else if (const json::object* object = value.if_object()) {
    for (const auto& [key, member] : *object) {
      out.bytes += key.size();
      include(member);
    }
  }
  return out;
}

struct Work {
  size_t copied = 0, moved = 0;  // bytes
  size_t shifted = 0;            // elements of lists
};

// Returns the number of elements behind `path` in its list.
size_t elements_behind(json::value& doc, const std::vector<std::string>& path) {
  const json::value* parent = path.empty() ? nullptr : find(doc, path, path.size() - 1);
  size_t size = parent != nullptr && parent->is_array() ? parent->get_array().size() : 0;
  return size == 0 ? 0 : size - index_of(path.back(), size).value_or(size);
}

// Returns the reason for a refusal, or "".
std::string_view run(json::value& doc, const Operation& o, Work* work) {
  constexpr std::string_view kNoPath = "the path does not exist", kTooDeep = "nested too deeply";
  if ((o.op == "add" || o.op == "replace") && o.path.size() + extent_of(*o.value).depth > kMaxDepth)
    return kTooDeep;
  if (o.op != "replace" && o.op != "test")
    work->shifted += elements_behind(doc, o.path) + elements_behind(doc, o.from);
  if (work->shifted > kMaxShifted)
    return "the patch shifts more than 200 million elements; replace the entire list";
  if (o.op == "add") return add(doc, o.path, *o.value) ? "" : kNoPath;
  if (o.op == "remove") return remove(doc, o.path) ? "" : kNoPath;
  if (o.op == "replace") return replace(doc, o.path, *o.value) ? "" : kNoPath;
  if (o.op == "test") {
    const json::value* at = read(doc, o.path);
    if (at == nullptr) return kNoPath;
    return *at == *o.value ? "" : "the test failed";
  }
  const json::value* source = read(doc, o.from);
  if (source == nullptr) return "from does not exist";
  if (o.op == "move" && starts_with(o.path, o.from)) return "a value cannot move into itself";
  Extent extent = extent_of(*source);
  if (o.path.size() + extent.depth > kMaxDepth) return kTooDeep;
  if (o.op == "copy" && (work->copied += extent.bytes) > kMaxCopied)
    return "the copies of the patch take more than 3 MiB";
  if (o.op == "move" && (work->moved += extent.bytes) > kMaxMoved)
    return "the patch moves more than 32 MiB";
  json::value copy = *source;
  if (o.op == "move" && !remove(doc, o.from)) return "from does not exist";
  return add(doc, o.path, std::move(copy)) ? "" : kNoPath;
}

bool known(std::string_view op) {
  return op == "add" || op == "remove" || op == "replace" || op == "test" || op == "move" ||
         op == "copy";
}

}  // namespace

Status json_patch(json::value& doc, const json::value& operations, bool* test_failed) {
  const json::array* list = operations.if_array();
  if (list == nullptr)
    return Error(Code::kBadRequest, "malformed JSON patch: a list of operations is expected");
  if (list->size() > kMaxOperations) {
    return Error(Code::kTooLarge, "the JSON patch has more than 10000 operations");
  }
  json::value work = doc;
  Work done;
  for (size_t i = 0; i < list->size(); ++i) {
    std::string where = "operation " + std::to_string(i);
    Result<Operation> o = read_operation((*list)[i], where);
    if (!o) return std::move(o).error();
    if (!known(o->op))
      return Error(Code::kBadRequest, "malformed JSON patch: " + where + ": unknown op " + o->op);
    if (std::string_view wrong = run(work, *o, &done); !wrong.empty()) {
      if (test_failed != nullptr) *test_failed = o->op == "test" && read(work, o->path) != nullptr;
      return Error(Code::kInvalid, "JSON patch: " + where + " (" + o->op + " " + o->pointer +
                                       "): " + std::string(wrong));
    }
  }
  doc = std::move(work);
  return {};
}

void merge_patch(json::value& doc, const json::value& patch) {
  const json::object* changes = patch.if_object();
  if (changes == nullptr) {
    doc = patch;
    return;
  }
  if (!doc.is_object()) doc = json::object(doc.storage());
  json::object& object = doc.get_object();
  for (const auto& [key, value] : *changes) {
    if (value.is_null()) {
      object.erase(key);
    } else {
      merge_patch(object[key], value);
    }
  }
}

}  // namespace kubus::patch
