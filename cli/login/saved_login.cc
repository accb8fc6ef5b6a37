#include "cli/login/saved_login.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cerrno>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <functional>
#include <optional>

#include <tuple>
#include <utility>

#include "agents/machine/state/passwords.h"
#include "cli/login/calls.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/environment.h"
#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/files.h"

namespace kubus::cli {
namespace {

constexpr size_t kLoginIdDigits = 16;

std::string logins_folder() {
  return environment_value("HOME") + "/.kube/kubus-logins";
}

Result<std::string> login_file(const std::string& id) {
  if (environment_value("HOME").empty())
    return Error(Code::kBadRequest, "HOME isn't set, and the tokens of a login are kept there");
  if (!is_hex(id, kLoginIdDigits))
    return Error(Code::kBadRequest, "the ID of a login has 16 hexadecimal digits");
  return fmt::format("{}/{}.json", logins_folder(), id);
}

// With root's rights and another user's HOME, new files must stay that user's.
void give_to_owner_of_folder(const std::string& path) {
  struct stat folder = {};
  if (::geteuid() == 0 && ::stat(std::filesystem::path(path).parent_path().c_str(), &folder) == 0)
    std::ignore = ::lchown(path.c_str(), folder.st_uid, folder.st_gid);
}

Status write_login(const std::string& file, const SavedLogin& s) {
  boost::json::object all{{"server", s.server},
                          {"caHash", s.ca_hash},
                          {"command", s.command},
                          {"issuer", s.provider.issuer},
                          {"clientID", s.provider.client_id},
                          {"clientSecret", s.provider.client_secret},
                          {"certificateAuthority", s.provider.authority_pem},
                          {"tokenEndpoint", s.endpoints.token},
                          {"revocationEndpoint", s.endpoints.revocation},
                          {"idToken", s.tokens.id},
                          {"refreshToken", s.tokens.refresh},
                          {"expires", s.tokens.expires},
                          {"renewAt", s.renew_at}};
  Status written = write_file(file, boost::json::serialize(all), kSecretMode);
  if (written) give_to_owner_of_folder(file);
  return written;
}

// Runs `change` with the file's lock. Ctrl-C waits until it has ended: between a provider's answer
// and the write, the only valid refresh token is in this process.
template <class T>
Result<T> with_login_lock(const std::string& id,
                          const std::function<Result<T>(const std::string& file)>& change) {
  auto file = login_file(id);
  if (!file) return file.error();
  std::string path = *file + ".lock";
  std::optional<FileLock> lock(std::in_place);
  if (!lock->take(path, O_RDWR | O_CREAT | O_NOFOLLOW)) return errno_error("cannot lock " + path);
  give_to_owner_of_folder(path);
  sigset_t held, before;
  sigemptyset(&held);
  for (int signal : {SIGINT, SIGTERM, SIGHUP, SIGTSTP}) sigaddset(&held, signal);
  ::sigprocmask(SIG_BLOCK, &held, &before);
  Result<T> out = change(*file);
  lock.reset();  // before a pending Ctrl-Z stops this process
  ::sigprocmask(SIG_SETMASK, &before, nullptr);
  return out;
}

Error needs_login(const SavedLogin& saved, const std::string& why) {
  return {Code::kUnauthorized, fmt::format("your login to {} has ended: {}\n  Log in again: {}",
                                           saved.server, why, saved.command)};
}

Result<SavedLogin> refresh_login(const std::string& file, SavedLogin saved) {
  constexpr int64_t kRetrySeconds = 60;
  auto answer =
      send_call(login::refresh_call(saved.provider, saved.endpoints, saved.tokens.refresh),
                trusting(saved.provider.authority_pem));
  int64_t now = ::time(nullptr);
  auto fresh = answer ? login::read_tokens(saved.provider, *answer, "", now)
                      : Result<login::Tokens>(answer.error());
  if (fresh) {
    saved.take(*fresh, now);
  } else if (now < saved.tokens.expires) {
    saved.renew_at = std::min(saved.tokens.expires, now + kRetrySeconds);
  } else if (fresh.error().code == Code::kUnauthorized) {
    return needs_login(saved, fresh.error().message);
  } else {
    // Only a login learns of another address or certificate authority of the provider.
    return Error(Code::kUnavailable,
                 fmt::format("can't renew your login to {}: {}\n  If that lasts, log in again: {}",
                             saved.server, fresh.error().message, saved.command));
  }
  if (Status s = write_login(file, saved); !s) return s.error();
  return saved;
}

bool is_refresh_due(const SavedLogin& saved) {
  return !saved.tokens.refresh.empty() && ::time(nullptr) >= saved.renew_at;
}

Status revoke_login(const SavedLogin& saved) {
  constexpr int kSuccess = 2;
  if (saved.tokens.refresh.empty()) return {};
  if (saved.endpoints.revocation.empty())
    return Error(Code::kUnavailable, "the provider has no endpoint for that");
  auto answer =
      send_call(login::revocation_call(saved.provider, saved.endpoints, saved.tokens.refresh),
                trusting(saved.provider.authority_pem));
  if (!answer) return answer.error();
  if (answer->status / 100 == kSuccess) return {};
  return Error(Code::kUnavailable,
               fmt::format("the provider answers with status {}", answer->status));
}

}  // namespace

void SavedLogin::take(const login::Tokens& fresh, int64_t now) {
  tokens = {fresh.id, fresh.refresh.empty() ? tokens.refresh : fresh.refresh, fresh.expires};
  renew_at = tokens.refresh.empty() ? tokens.expires : now + (tokens.expires - now + 1) / 2;
}

std::string new_login_id() {
  return machine::random_password().substr(0, kLoginIdDigits);
}

Result<SavedLogin> read_login(const std::string& id) {
  auto file = login_file(id);
  if (!file) return file.error();
  auto text = read_file(*file, Code::kNotFound);
  if (!text) return text.error();
  boost::system::error_code malformed;
  boost::json::value all = boost::json::parse(*text, malformed);
  if (text_in(all, "server").empty()) return Error(Code::kNotFound, *file + " is malformed");
  return SavedLogin{
      string_in(all, "server"),
      string_in(all, "caHash"),
      string_in(all, "command"),
      {string_in(all, "issuer"),
       string_in(all, "clientID"),
       {},
       string_in(all, "certificateAuthority"),
       string_in(all, "clientSecret")},
      {"", string_in(all, "tokenEndpoint"), "", string_in(all, "revocationEndpoint")},
      {string_in(all, "idToken"), string_in(all, "refreshToken"), number_in(all, "expires")},
      number_in(all, "renewAt")};
}

Status save_login(const std::string& id, const SavedLogin& saved) {
  if (auto file = login_file(id); !file) return file.error();
  for (const std::string& folder : {environment_value("HOME") + "/.kube", logins_folder()}) {
    if (exists(folder)) continue;
    if (Status s = make_durable_directory(folder); !s) return s;
    give_to_owner_of_folder(folder);
  }
  return with_login_lock<void>(id,
                               [&](const std::string& file) { return write_login(file, saved); });
}

std::vector<SavedLogin> all_logins() {
  std::vector<SavedLogin> out;
  std::error_code absent;
  for (const auto& entry : std::filesystem::directory_iterator(logins_folder(), absent)) {
    if (auto saved = read_login(entry.path().stem())) out.push_back(*std::move(saved));
  }
  return out;
}

Result<SavedLogin> current_login(const std::string& id) {
  auto saved = read_login(id);
  if (saved && is_refresh_due(*saved)) {
    saved = with_login_lock<SavedLogin>(id, [&](const std::string& file) {
      auto latest = read_login(id);  // another process may have refreshed it meanwhile
      return latest && is_refresh_due(*latest) ? refresh_login(file, *latest) : latest;
    });
  }
  if (!saved && saved.error().code == Code::kNotFound) {
    return Error(Code::kUnauthorized,
                 "you aren't logged in: " + saved.error().message +
                     "\n  Run `kubus login` with this kubeconfig and context.");
  }
  if (!saved) return saved;
  if (saved->tokens.id.empty()) return needs_login(*saved, "you have logged out");
  if (saved->tokens.refresh.empty() && ::time(nullptr) >= saved->tokens.expires)
    return needs_login(*saved, "the token has expired, and the provider gave no refresh token");
  return saved;
}

Result<Logout> end_login(const std::string& id) {
  if (auto saved = read_login(id); !saved)
    return saved.error().code == Code::kNotFound ? Result<Logout>(Logout{}) : saved.error();
  SavedLogin ended;
  Status removed = with_login_lock<void>(id, [&](const std::string& file) -> Status {
    auto saved = read_login(id);
    if (!saved) return saved.error();
    ended = *saved;
    saved->tokens = {};
    return write_login(file, *saved);
  });
  if (!removed) return removed.error();
  return Logout{!ended.tokens.id.empty(), revoke_login(ended)};
}

}  // namespace kubus::cli
