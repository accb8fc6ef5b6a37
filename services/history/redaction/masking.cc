#include "services/history/redaction/masking.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "services/history/redaction/purged_event.h"

namespace kubus::store {
namespace {

ByteView shown_of(const wire::Event& event) {
  const auto* bytes = event.object() != nullptr ? event.object() : event.metadata();
  return bytes == nullptr ? ByteView() : ByteView(bytes->data(), bytes->size());
}

// Returns the event without the values, or nullopt if it has none of them. Returns kInternal if
// they can't be removed.
Result<std::optional<Buffer>> masked(const Redactor& redactor, ByteView bytes) {
  const auto* event = flatbuffers::GetRoot<wire::Event>(bytes.data());
  ByteView shown = shown_of(*event);
  Values values;
  if (shown.empty() || !redactor.collect(shown, &values)) return std::optional<Buffer>();
  auto without = redactor.redact(shown, values);
  if (!without) {
    return Error(Code::kInternal,
                 "revision " + std::to_string(event->revision()) + ": its values cannot be masked");
  }
  Purged purged;
  purged.shown = *without;
  purged.paths = redactor.paths();
  purged.scrub = [&](std::string_view text) { return redactor.scrub(text, values); };
  return std::optional(build_purged(*event, purged));
}

}  // namespace

Result<Masking> Masking::of(const std::vector<std::string>& paths, const schema::Registry& kinds) {
  Masking out;
  std::map<std::pair<const schema::KindInfo*, std::string>, std::vector<std::string>> grouped;
  for (const std::string& text : paths) {
    size_t colon = text.find(':'), slash = text.find('/');
    if (colon == std::string::npos)
      return Error(Code::kBadRequest, "\"" + text + "\" must be RESOURCE[.GROUP][/NAME]:PATH");
    if (slash > colon) slash = colon;
    std::string resource = text.substr(0, slash), group;
    if (size_t dot = resource.find('.'); dot != std::string::npos) {
      group = resource.substr(dot + 1);
      resource.resize(dot);
    }
    const auto* kind = kinds.ever_by_resource(group, resource);
    if (kind == nullptr)
      return Error(Code::kBadRequest, "\"" + text + "\": there is no such resource");
    std::string name = slash < colon ? text.substr(slash + 1, colon - slash - 1) : "";
    grouped[{kind, name}].push_back(text.substr(colon + 1));
  }
  for (auto& [key, of_kind] : grouped) {
    auto redactor = redactor_of(*key.first, std::move(of_kind));
    if (!redactor) return redactor.error();
    out.kinds_[key.first->number].push_back({key.second, *std::move(redactor)});
  }
  return out;
}

bool Masking::covers(uint16_t kind, std::string_view name) const {
  return covers(kind) && std::ranges::any_of(kinds_.at(kind), [&](const Rule& rule) {
           return rule.name.empty() || rule.name == name;
         });
}

Result<std::optional<Buffer>> Masking::mask(uint16_t kind, ByteView event) const {
  std::optional<Buffer> out;
  if (!covers(kind)) return out;
  const auto name = flatbuffers::GetRoot<wire::Event>(event.data())->name()->string_view();
  for (const Rule& rule : kinds_.at(kind)) {
    if (!rule.name.empty() && rule.name != name) continue;
    auto without = masked(*rule.redactor, out ? ByteView(*out) : event);
    if (!without) return without;
    if (*without) out = *std::move(without);
  }
  return out;
}

}  // namespace kubus::store
