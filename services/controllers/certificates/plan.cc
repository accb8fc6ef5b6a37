#include "services/controllers/certificates/plan.h"

#include <algorithm>

#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/common/host/pki/signers.h"
#include "services/controllers/values.h"

namespace kubus::controllers::certificates {

namespace json = boost::json;

namespace {

constexpr int64_t kDecidedSeconds = 3600, kPendingSeconds = 86400;

std::vector<std::string_view> permissions_for(const json::object& spec) {
  if (text_in(spec, "signerName") != pki::kKubeletClientSigner.name) return {};
  auto bytes = codec::from_base64(text_in(spec, "request"));
  std::string pem = bytes ? std::string(as_text(*bytes)) : "";
  std::vector<std::string> usages;
  for (const json::value& usage : array_in(spec, "usages"))
    usages.emplace_back(usage.is_string() ? std::string_view(usage.get_string()) : "");
  if (!pki::signing_problem(pki::kKubeletClientSigner, usages, pem).empty()) return {};
  bool renews = pki::read_request(pem)->common_name == text_in(spec, "username");
  if (renews) return {"selfnodeclient", "nodeclient"};
  return {"nodeclient"};
}

}  // namespace

Plan plan(const json::object& csr, int64_t now_seconds) {
  std::string_view created = text_in(object_in(csr, "metadata"), "creationTimestamp");
  int64_t end = parse_time_text(created).value_or(now_seconds) + kPendingSeconds;
  bool decided = false;
  for (const json::value& c : array_in(object_in(csr, "status"), "conditions")) {
    auto since = parse_time_text(text_in(c.as_object(), "lastUpdateTime"));
    end = std::min(end, since.value_or(now_seconds) + kDecidedSeconds);
    decided = true;
  }
  Plan out;
  out.remove = end <= now_seconds;
  out.remove_in = end - now_seconds;
  if (!decided && !out.remove) out.permissions = permissions_for(object_in(csr, "spec"));
  return out;
}

}  // namespace kubus::controllers::certificates
