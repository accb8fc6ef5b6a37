#include "cli/objects/resources.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "cli/command/session.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cli {
namespace {

// The kind that can be read although no objects of it are stored.
const schema::KindInfo& component_status() {
  return schema::builtin_kind("", "componentstatuses");
}

bool names_component_status(const std::string& word) {
  const schema::KindInfo& kind = component_status();
  std::string text = to_lower(word);
  return text == kind.resource || text == kind.singular ||
         std::count(kind.short_names.begin(), kind.short_names.end(), text) > 0;
}

// Returns the kinds of a category such as "all", in kubectl's order.
std::vector<const schema::KindInfo*> kinds_in(const std::string& category,
                                              const schema::Registry& kinds) {
  std::vector<const schema::KindInfo*> out = kinds.kinds();
  std::erase_if(out, [&](const schema::KindInfo* k) {
    return !k->stored || std::ranges::count(k->categories, category) == 0;
  });
  std::ranges::sort(out, {}, [](const auto* k) { return std::tie(k->group, k->resource); });
  return out;
}

}  // namespace

Result<const schema::KindInfo*> kind_named(const std::string& word, const schema::Registry& kinds) {
  if (const schema::KindInfo* kind = kinds.by_user_word(word)) return kind;
  if (names_component_status(word)) return &component_status();
  std::string known = component_status().resource;
  std::vector<std::string> words;
  for (const schema::KindInfo* k : kinds.kinds()) {
    if (!k->stored) continue;
    if (!k->custom) known += ", " + k->resource;
    words.insert(words.end(), {k->resource, k->singular});
    words.insert(words.end(), k->short_names.begin(), k->short_names.end());
  }
  if (std::string near = nearest_word(to_lower(word), words); !near.empty())
    return Error(Code::kBadRequest, "there is no kind \"" + word + "\"" + did_you_mean(near));
  return Error(Code::kBadRequest, "there is no kind \"" + word + "\"; the kinds are " + known +
                                      " and those in `kubus get customkinds`");
}

void add_namespace_options(Options* options) {
  options->text("namespace,n", "NAME", "Namespace", "default");
  options->flag("all-namespaces,A", "All namespaces");
}

void add_selector_options(Options* options) {
  options->text("selector,l", "SELECTOR", "Select by labels: a=b,c!=d,e in (f,g),h,!i");
  options->text("field-selector", "SELECTOR",
                "Select by fields: status.phase=Running,spec.nodeName!=n1");
}

Status refuse_options(const Invocation& call, std::initializer_list<const char*> names,
                      std::string_view why) {
  for (const char* name : names) {
    if (call.options.given(name))
      return Error(Code::kBadRequest, fmt::format("--{} {}", name, why));
  }
  return {};
}

Result<std::vector<Selection>> selections_of(const Invocation& call) {
  if (call.words.empty())
    return Error(Code::kBadRequest, "name a kind or an object, as in `pods` or `pod/web`");
  bool all = call.options.has("all-namespaces") && call.options.flag("all-namespaces");
  std::string ns = all || !call.options.has("namespace") ? "" : call.options.text("namespace");
  std::vector<Selection> out;
  auto add = [&](const std::string& word) -> Status {
    auto kind = kind_named(word, kinds_for(call, word));
    if (!kind) return kind.error();
    out.push_back({*kind, (*kind)->namespaced ? ns : "", {}});
    return {};
  };
  if (call.words[0].find('/') != std::string::npos) {
    for (const std::string& word : call.words) {
      size_t slash = word.find('/');
      if (slash == std::string::npos)
        return Error(Code::kBadRequest, "\"" + word + "\" must be KIND/NAME like the others");
      if (Status s = add(word.substr(0, slash)); !s) return s.error();
      out.back().names.push_back(word.substr(slash + 1));
    }
  } else {
    for (const std::string& word : split(call.words[0], ',')) {
      auto category = kinds_in(word, kinds_for(call, word));
      if (call.kinds.by_user_word(word) != nullptr) category.clear();
      if (!category.empty() && call.words.size() > 1)
        return Error(Code::kBadRequest, "\"" + word + "\" can't be combined with names");
      for (const schema::KindInfo* kind : category)
        out.push_back({kind, kind->namespaced ? ns : "", {}});
      if (!category.empty()) continue;
      if (Status s = add(word); !s) return s.error();
      out.back().names.assign(call.words.begin() + 1, call.words.end());
    }
  }
  if (out.empty()) return Error(Code::kBadRequest, "name a kind, as in `pods`");
  if (all && !out[0].names.empty())
    return Error(Code::kBadRequest, "--all-namespaces can't be combined with names");
  return out;
}

}  // namespace kubus::cli
