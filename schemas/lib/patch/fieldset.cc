// Set operations, FieldsV1 and dotted paths.
#include "schemas/lib/patch/fieldset.h"

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <map>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_reading.h"

namespace kubus::patch {
namespace {

constexpr int kMaxFieldDepth = 128;

void keep(FieldSet* into, std::string_view step, FieldSet child) {
  if (!child.empty()) into->steps.emplace_hint(into->steps.end(), step, std::move(child));
}

const FieldSet* child_of(const FieldSet& set, std::string_view step) {
  auto it = set.steps.find(step);
  return it == set.steps.end() ? nullptr : &it->second;
}

Error malformed(std::string_view what) {
  return Error(Code::kBadRequest, "malformed fieldsV1: " + std::string(what));
}

bool is_step(std::string_view s) {
  return s.size() >= 2 && s[1] == ':' && (s[0] == 'f' || s[0] == 'k' || s[0] == 'v' || s[0] == 'i');
}

Result<FieldSet> parse_level(const json::value& level, int depth) {
  const json::object* object = level.if_object();
  if (object == nullptr) return malformed("an object is expected");
  if (depth > kMaxFieldDepth) return malformed("too deep");
  FieldSet set;
  set.member = object->empty();
  std::map<std::string_view, const json::value*> sorted;  // `steps` is cheap to fill in order only
  for (const auto& entry : *object) sorted.emplace(entry.key(), &entry.value());
  for (const auto& [key, below] : sorted) {
    if (key == ".") {
      set.member = true;
      continue;
    }
    if (!is_step(key)) return malformed("unknown step " + std::string(key));
    Result<FieldSet> child = parse_level(*below, depth + 1);
    if (!child) return child;
    set.steps.emplace(key, *std::move(child));
  }
  return set;
}

// `k:{"name":"a"}` → `[name=a]`
std::string bracketed(std::string_view step) {
  boost::system::error_code bad;
  json::value v = json::parse(step.substr(2), bad);
  std::string out = "[";
  if (!bad && v.is_object()) {
    for (const auto& [key, value] : v.get_object()) {
      if (out.size() > 1) out += ',';
      out += std::string(key) + '=' + bare_text(value);
    }
  } else {
    out += bad ? std::string(step.substr(2)) : bare_text(v);
  }
  return out + ']';
}

std::string joined(const std::string& path, std::string_view step) {
  if (step.substr(0, 2) != "f:") return path + bracketed(step);
  return field_path::member(path, step.substr(2));
}

void gather(const FieldSet& set, const std::string& path, size_t most,
            std::vector<std::string>* out) {
  if (set.member && !path.empty()) {
    out->push_back(path);
    return;
  }
  for (const auto& [step, child] : set.steps) {
    if (out->size() >= most) return;
    gather(child, joined(path, step), most, out);
  }
}

}  // namespace

FieldSet FieldSet::united(const FieldSet& other) const {
  FieldSet out;
  out.member = member || other.member;
  auto own = steps.begin();
  for (const auto& [step, child] : other.steps) {
    for (; own != steps.end() && own->first < step; ++own) out.steps.insert(out.steps.end(), *own);
    bool both = own != steps.end() && own->first == step;
    out.steps.emplace_hint(out.steps.end(), step, both ? (own++)->second.united(child) : child);
  }
  for (; own != steps.end(); ++own) out.steps.insert(out.steps.end(), *own);
  return out;
}

FieldSet FieldSet::without(const FieldSet& other) const {
  FieldSet out;
  out.member = member && !other.member;
  for (const auto& [step, child] : steps) {
    const FieldSet* theirs = child_of(other, step);
    keep(&out, step, theirs != nullptr ? child.without(*theirs) : child);
  }
  return out;
}

FieldSet FieldSet::common(const FieldSet& other) const {
  FieldSet out;
  out.member = member && other.member;
  for (const auto& [step, child] : steps) {
    if (const FieldSet* theirs = child_of(other, step)) keep(&out, step, child.common(*theirs));
  }
  return out;
}

json::value FieldSet::to_fields_v1(json::storage_ptr sp) const {
  json::object out(sp);
  out.reserve(steps.size() + 1);
  if (member && !steps.empty()) out.emplace(".", json::object(sp));
  for (const auto& [step, child] : steps) out.emplace(step, child.to_fields_v1(sp));
  return out;
}

Result<FieldSet> FieldSet::from_fields_v1(const json::value& fields) {
  if (auto compact = compact_in(fields)) return from_compact(*compact);
  Result<FieldSet> set = parse_level(fields, 0);
  // The root is the object itself, which has no owner.
  if (set) set->member = false;
  return set;
}

std::vector<std::string> FieldSet::paths(size_t most) const {
  std::vector<std::string> out;
  gather(*this, "", most, &out);
  return out;
}

}  // namespace kubus::patch
