#include "agents/machine/join/plane_token.h"

#include <boost/json.hpp>
#include <cstdio>
#include <filesystem>

#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/passwords.h"
#include "agents/machine/state/rotations.h"
#include "agents/machine/state/settings.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/join.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

constexpr const char* kLabel = "kubus.io/control-plane";
constexpr const char* kEntry = "kubus-control-plane";
// During a rotation all files are under this entry, so programs that would ignore its record refuse
// the token.
constexpr const char* kRotating = "rotating";
constexpr const char* kShared[] = {"pki/ca.key",
                                   "pki/sa.key",
                                   "pki/sa.pub",
                                   "pki/secrets.keys",
                                   "pki/routes-ca.crt",
                                   "pki/routes-ca.key",
                                   "cloud.json",
                                   "keep.json",
                                   "config.json",
                                   "control-plane/machines.json",
                                   "control-plane/settings.json"};

Result<SharedFiles> decrypt(const Buffer& stored, const std::string& key) {
  auto text = decrypt_with(key, kEntry, stored);
  if (!text) return Error(Code::kForbidden, "--key isn't the one that was printed with this token");
  boost::system::error_code code;
  json::value parsed = json::parse(*text, code);
  const json::value& rotating = value_in(parsed, kRotating);
  const json::value& all = rotating.is_object() ? rotating : parsed;
  SharedFiles out;
  for (const SigningKey* rotated : kSigningKeys) {
    std::string path = std::string("pki/") + rotated->record_file;
    if (std::string record = string_in(all, path); !record.empty()) out[path] = record;
  }
  for (const char* path : kShared) {
    const json::value* content = all.is_object() ? all.get_object().if_contains(path) : nullptr;
    if (content == nullptr || !content->is_string())
      return Error(Code::kBadRequest, std::string("the token lacks ") + path);
    out[path] = content->get_string();
  }
  return out;
}

// Reads the files in a directory of their own, because some need changes for this machine.
Status take_received(const Layout& received, const Layout& layout, ClusterConfig* config) {
  auto theirs = read_config(received);
  if (!theirs) return theirs.error();
  if (Status s = take_settings(settings_as_json(*theirs, true), config); !s) return s;
  if (theirs->follows_store) agree_on_copied_settings(config);
  auto plane = read_control_plane(received);
  if (!plane) return plane.error();
  (*plane)->member = config->node;
  (*plane)->route_port = choose_route_port(config->address);
  return write_control_plane(layout, **plane);
}

}  // namespace

Result<std::string> add_shared_files(Session& session, json::object* secret) {
  auto config = read_config(session.layout());
  if (!config) return config.error();
  SharedFiles settings = config_files(*config);
  json::object files;
  for (const char* path : kShared) {
    auto content = settings.contains(path) ? Result<std::string>(settings[path])
                                           : read_file(session.layout().dir + "/" + path);
    if (!content) return content.error();
    files[path] = *content;
  }
  for (const SigningKey* key : kSigningKeys) {
    if (!is_being_replaced(session.layout(), *key)) continue;
    auto record = read_file(session.layout().pki(key->record_file));
    if (!record) return record.error();
    files[std::string("pki/") + key->record_file] = *record;
  }
  json::object wrapped;
  if (files.size() > std::size(kShared)) wrapped[kRotating] = files;
  std::string text = random_password();
  Buffer encrypted = encrypt_with(text, kEntry, json::serialize(wrapped.empty() ? files : wrapped),
                                  session.host().ports().random);
  (*secret)["data"] = json::object{{kEntry, codec::base64(encrypted)}};
  secret->at("metadata").as_object()["labels"] = json::object{{kLabel, "true"}};
  return text;
}

Result<SharedFiles> fetch_shared_files(const JoinRequest& request, const std::string& key) {
  std::string name = token::secret_name_of(request.token.substr(0, request.token.find('.')));
  auto answer = request_first(request.server, request.ca_hash, request.token,
                              "/api/v1/namespaces/kube-system/secrets/" + name, {});
  if (!answer) return answer.error();
  boost::system::error_code code;
  json::value secret = std::move(answer->object);
  const json::value* entry = secret.find_pointer(std::string("/data/") + kEntry, code);
  auto stored =
      entry && entry->is_string() ? codec::from_base64(entry->get_string()) : std::nullopt;
  if (stored) return decrypt(*stored, key);
  return Error(Code::kForbidden,
               "this token is for nodes; create one with `kubus token create --control-plane`");
}

Status install_shared_files(const SharedFiles& files, const Layout& layout, ClusterConfig* config) {
  Layout received{layout.dir + "/pki/received"};
  for (const auto& [path, content] : files) {
    bool adapted = path.ends_with(".json") && !path.starts_with("pki/") &&
                   path != "control-plane/machines.json";
    std::filesystem::path to = (adapted ? received : layout).dir + "/" + path;
    if (Status s = make_directories(to.parent_path()); !s) return s;
    if (Status s = write_file(to, content, kSecretMode); !s) return s;
  }
  Status taken = take_received(received, layout, config);
  std::error_code ignored;
  std::filesystem::remove_all(received.dir, ignored);
  // Its agents use the bus server on this machine.
  std::filesystem::remove_all(layout.dir + "/credentials", ignored);
  config->server.clear();
  return taken;
}

bool is_plane_token(const Object& secret) {
  return secret.label(kLabel).has_value();
}

Status delete_plane_tokens(Session& session) {
  auto page = session.list_all(schema::builtin_kind("", "secrets"), "kube-system", kLabel, "");
  if (!page) return page.error();
  for (const Object& secret : page->items) {
    auto token = token::read_join_token(secret);
    if (!token) continue;
    auto answer = session.call(kit::delete_request(secret.key(), std::nullopt, {}));
    if (!answer) return answer.error();
    std::printf(
        "control-plane token %s deleted: the keys and settings in it would be out of date\n",
        token->id.c_str());
  }
  return {};
}

}  // namespace kubus::machine
