// Annotations of ingress-nginx: a name without the domain and its value on each line. No text that
// is read from them has a control character, and a closed Ingress has a warning. The input also
// serves as a file of htpasswd, and each line as a Pod's annotation for backups, whose paths must
// stay in the volume.
#include <algorithm>
#include <map>
#include <string>

#include "agents/ingress/routing/passwords.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/backups/hooks.h"
#include "services/common/kinds/backups/names.h"
#include "services/common/kinds/cron/failed_run.h"
#include "services/common/kinds/nginx/annotations.h"
#include "services/common/kinds/nodes/absence.h"
#include "tests/fuzz/input.h"

namespace {

void check_text(const std::string& text) {
  KUBUS_CHECK(std::ranges::all_of(text, [](char c) { return c >= ' ' && c != '\x7f'; }));
}

void check_passwords(kubus::ByteView file) {
  using namespace kubus;
  const schema::KindInfo& kind = schema::builtin_kind("", "secrets");
  auto bytes = codec::from_json(
      kind, R"({"metadata":{"name":"s"},"data":{"auth":")" + codec::base64(file) + "\"}}", nullptr);
  KUBUS_CHECK(bytes.ok());
  auto read = ingress::read_passwords(*Object::from(kind, Payload(*std::move(bytes))), false);
  KUBUS_CHECK(!read.users.empty() || !read.problem.empty());
  for (const ingress::User& user : read.users) {
    // Names and plain passwords may have letters beyond ASCII.
    KUBUS_CHECK(std::ranges::none_of(user.name + user.hash,
                                     [](unsigned char c) { return c < 32 || c == 127; }));
  }
}

void check_hook(std::string_view name, std::string_view value) {
  using namespace kubus;
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  boost::json::object pod;
  make_array(make_object(pod, "spec"), "containers").push_back(boost::json::object{{"name", "c"}});
  boost::json::object& meta = make_object(pod, "metadata");
  meta["name"] = "p";
  make_object(meta, "annotations")[std::string(backups::kHookPrefix).append(name)] = value;
  auto bytes = codec::from_value(kind, pod, nullptr);
  auto object = bytes ? Object::from(kind, Payload(*std::move(bytes))) : std::nullopt;
  if (!object) return;
  auto hooks = backups::hooks_of(*object);
  if (!hooks) return;
  KUBUS_CHECK(hooks->timeout_seconds > 0 && hooks->container == "c");
  for (const std::string& path : hooks->excluded)
    KUBUS_CHECK(!path.starts_with('/') && ("/" + path + "/").find("/../") == path.npos);
}

// What can be read of a node's absence or a failed run stays the same when it is written again.
void check_records(std::string_view value) {
  using namespace kubus;
  if (const auto absence = nodes::parse_absence(value)) {
    const auto again = nodes::parse_absence(nodes::text_of_absence(*absence));
    KUBUS_CHECK(!again ||
                (again->from == absence->from && again->is_planned == absence->is_planned));
  }
  if (const auto run = cron::FailedRun::parse(value)) {
    const auto again = cron::FailedRun::parse(run->text());
    KUBUS_CHECK(!again || (again->time == run->time && again->outcome == run->outcome));
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  check_passwords({data, size});
  std::map<std::string, std::string_view> given;
  for (kubus::fuzz::Input in(data, size); !in.empty();) {
    std::string_view name = in.word(), value = in.line();
    given["nginx.ingress.kubernetes.io/" + std::string(name)] = value;
    check_hook(name, value);
    check_records(value);
  }
  kubus::nginx::Annotations a =
      kubus::nginx::read_annotations({given.begin(), given.end()}, "shop", true);
  KUBUS_CHECK(a.closed == std::ranges::any_of(a.warnings, &kubus::nginx::Warning::closes));
  for (const std::string& text : {a.password_secret, a.realm, a.rewrite_target, a.app_root,
                                  a.upstream_host, a.forwarded_prefix})
    check_text(text);
  for (const auto* list : {&a.allowed, &a.denied}) std::ranges::for_each(*list, check_text);
  if (!a.auth) return 0;
  check_text(a.auth->host);
  std::ranges::for_each(a.auth->headers, check_text);
  for (const auto* pieces : {&a.auth->path, &a.auth->sign_in})
    std::ranges::for_each(*pieces, check_text, &kubus::nginx::Piece::text);
  return 0;
}
