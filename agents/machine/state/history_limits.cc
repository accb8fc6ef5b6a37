#include "agents/machine/state/history_limits.h"

#include <boost/json.hpp>

#include "schemas/lib/base/duration.h"
#include "services/common/history/retention.h"
#include "services/common/os/files.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

std::string path_of(const Layout& layout) {
  return layout.dir + "/keep.json";
}

struct Field {
  const char* name;
  std::optional<uint64_t> HistoryLimits::*value;
};
constexpr Field kFields[] = {{"hours", &HistoryLimits::hours},
                             {"revisions", &HistoryLimits::revisions},
                             {"mib", &HistoryLimits::mib}};

Status read_kinds(const json::value& kinds, const std::string& path, HistoryLimits* out) {
  if (!kinds.is_object()) return Error(Code::kBadRequest, path + ": kinds must be an object");
  for (const auto& [kind, time] : kinds.as_object()) {
    std::string text = std::string(kind) + "=" + (time.is_string() ? time.as_string().c_str() : "");
    auto kept = archive::parse_kind_kept(text, schema::builtin_registry());
    if (!kept) return Error(Code::kBadRequest, path + ": " + kept.error().message);
    out->kinds[kept->kind->qualified_resource()] = duration_text(kept->time);
  }
  return {};
}

}  // namespace

Result<HistoryLimits> read_history_limits(const Layout& layout) {
  HistoryLimits out;
  if (!exists(path_of(layout))) return out;
  auto text = read_file(path_of(layout));
  if (!text) return text.error();
  boost::system::error_code code;
  json::value v = json::parse(*text, code);
  if (code || !v.is_object())
    return Error(Code::kBadRequest, path_of(layout) + " isn't a JSON object");
  for (const Field& field : kFields) {
    const json::value* n = v.as_object().if_contains(field.name);
    if (n == nullptr) continue;
    if (!n->is_int64() || n->as_int64() < 0)
      return Error(Code::kBadRequest, path_of(layout) + ": " + field.name + " must be a number");
    out.*field.value = static_cast<uint64_t>(n->as_int64());
  }
  if (const json::value* kinds = v.as_object().if_contains("kinds")) {
    if (Status s = read_kinds(*kinds, path_of(layout), &out); !s) return s.error();
  }
  return out;
}

Status write_history_limits(const Layout& layout, const HistoryLimits& limits) {
  json::object o;
  for (const Field& field : kFields) {
    if (limits.*field.value) o[field.name] = *(limits.*field.value);
  }
  if (!limits.kinds.empty()) o["kinds"] = json::value_from(limits.kinds);
  return write_file(path_of(layout), json::serialize(o) + "\n");
}

}  // namespace kubus::machine
