#include "services/common/history/retention.h"

#include "schemas/lib/base/duration.h"

namespace kubus::archive {

Result<KindKept> parse_kind_kept(std::string_view text, const schema::Registry& kinds) {
  auto bad = [&](const std::string& why) {
    return Error(Code::kBadRequest, "\"" + std::string(text) + "\": " + why);
  };
  size_t equals = text.find('=');
  if (equals == std::string_view::npos) return bad("expected KIND=DURATION, as in pods=6h");
  std::string_view word = text.substr(0, equals);
  const schema::KindInfo* kind = kinds.by_user_word(word);
  if (kind == nullptr) return bad("there is no kind \"" + std::string(word) + "\"");
  // Reading them maps a time to a revision (services/common/replay/lane_source.cc).
  if (kind->builtin_resource() == "namespaces" || kind->builtin_resource() == "customkinds")
    return bad("the values of " + kind->resource + " are needed to read the history");
  auto time = parse_duration(text.substr(equals + 1));
  if (!time) return bad("the duration must be like 30m, 6h or 2d");
  return KindKept{kind, *time};
}

}  // namespace kubus::archive
