#include "services/history/records/retention.h"

#include "schemas/lib/base/duration.h"

#include <algorithm>

namespace kubus::archive {
namespace {

// The group of a definition has a dot. Built-in groups are shared only where a definition can take
// over a kind, so a mistyped built-in kind is no custom one.
bool may_be_custom(std::string_view word, const schema::Registry& kinds) {
  size_t dot = word.find('.');
  if (dot == 0 || dot == word.rfind('.') || word.ends_with('.') ||
      word.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") != std::string_view::npos)
    return false;
  return std::ranges::none_of(kinds.kinds(), [&](const schema::KindInfo* kind) {
    return kind->group == word.substr(dot + 1) && !kind->custom && kind->type->body == 0;
  });
}

}  // namespace

Result<KindKept> parse_kind_kept(std::string_view text, const schema::Registry& kinds) {
  auto bad = [&](const std::string& why) {
    return Error(Code::kBadRequest, "\"" + std::string(text) + "\": " + why);
  };
  size_t equals = text.find('=');
  if (equals == std::string_view::npos) return bad("expected KIND=DURATION, as in pods=6h");
  std::string_view word = text.substr(0, equals);
  const schema::KindInfo* kind = kinds.by_user_word(word);
  if (kind == nullptr && !may_be_custom(word, kinds)) {
    return bad("there is no kind \"" + std::string(word) +
               "\"; name a custom kind with its group, as in lamps.example.com");
  }
  // Reading them maps a time to a revision (services/history/replay/lane_source.cc).
  if (kind != nullptr &&
      (kind->builtin_resource() == "namespaces" || kind->builtin_resource() == "customkinds"))
    return bad("the values of " + kind->resource + " are needed to read the history");
  auto time = parse_duration(text.substr(equals + 1));
  if (!time) return bad("the duration must be like 30m, 6h or 2d");
  return KindKept{kind, *time, kind != nullptr ? kind->qualified_resource() : std::string(word)};
}

}  // namespace kubus::archive
