#include "services/common/kinds/credentials/ended.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::credentials {

std::set<std::string> credential_ids(const Object& holder) {
  constexpr size_t kIdDigits = 16;
  boost::json::value whole = codec::to_value(holder.kind(), holder.bytes());
  std::set<std::string> out;
  auto add = [&](std::string_view secret) {
    if (secret.empty()) return;
    out.insert(fmt::format("{}/{}/{}", holder.kind().singular, holder.name(),
                           to_hex(secrets::sha256(as_bytes(secret))).substr(0, kIdDigits)));
  };
  for (const char* field : {"passwordHash", "tokenDigest", "expiringTokenDigest"})
    add(text_in(object_in(whole, "spec"), field));
  add(text_in(object_in(whole, "data"), "token-secret"));
  // A guest outlasts its tokens, and no undo brings it back.
  if (holder.kind().builtin_resource() == "guestnodes") add(holder.uid());
  return out;
}

Result<EndedList> EndedList::parse(std::string_view text) {
  EndedList out;
  if (text.empty()) return out;
  boost::system::error_code ignored;
  boost::json::value file = boost::json::parse(text, ignored);
  for (auto [key, ids] : {std::pair("present", &out.present_), {"ended", &out.ended_}}) {
    const boost::json::array* list = value_in(file, key).if_array();
    if (list == nullptr || !std::ranges::all_of(*list, &boost::json::value::is_string))
      return Error(Code::kBadRequest, fmt::format("\"{}\" isn't a list of strings", key));
    for (const boost::json::value& id : *list) ids->emplace(id.get_string());
  }
  return out;
}

std::string EndedList::text() const {
  boost::json::object file{{"present", boost::json::array(present_.begin(), present_.end())},
                           {"ended", boost::json::array(ended_.begin(), ended_.end())}};
  return boost::json::serialize(file) + "\n";
}

bool EndedList::update(std::set<std::string> present) {
  if (present == present_) return false;
  ended_.merge(present_);
  for (const std::string& id : present) ended_.erase(id);
  present_ = std::move(present);
  return true;
}

bool EndedList::covers(const Object& holder) const {
  return std::ranges::any_of(credential_ids(holder),
                             [this](const std::string& id) { return ended_.contains(id); });
}

}  // namespace kubus::credentials
