#include "agents/machine/backups/repositories.h"

#include <fmt/format.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <boost/json/value.hpp>
#include <cstdlib>
#include <filesystem>
#include <optional>

#include "agents/machine/backups/report.h"
#include "bus/kit/requests.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/system/distribution.h"
#include "services/common/kinds/backups/job.h"
#include "services/common/net/bytestream/program.h"

namespace kubus::machine {
namespace {

constexpr size_t kBackupKeyBytes = 32, kShortHashDigits = 8;

Status create_backup_key(const Layout& layout, const ObjectKey& secret) {
  std::array<uint8_t, kBackupKeyBytes> random{};
  if (RAND_bytes(random.data(), static_cast<int>(random.size())) != 1)
    return Error(Code::kInternal, "OpenSSL has no random numbers");
  boost::json::object object{{"immutable", true}};
  object["metadata"].emplace_object()["name"] = secret.name;
  object["stringData"].emplace_object()["key"] = to_hex(ByteView(random.data(), random.size()));
  auto request = kit::create_request(*secret.kind, secret.ns, object, {});
  auto session = request ? open_as_cluster(layout) : request.error();
  auto answer = session ? (*session)->call(*std::move(request)) : session.error();
  return answer || answer.error().code == Code::kAlreadyExists ? Status() : answer.error();
}

}  // namespace

Result<BackupKey> BackupKey::read(Session& session, bool create) {
  ObjectKey key{&schema::builtin_kind("", "secrets"), "kube-system", kSecretName};
  auto secret = session.get(key);
  if (!secret && secret.error().code == Code::kNotFound && create) {
    if (Status s = create_backup_key(session.layout(), key); !s) return s.error();
    secret = session.get(key);
  }
  if (!secret) return secret.error();
  for (const auto* entry : Elements(secret->as<core::v1::Secret>()->data())) {
    const auto* value = entry->value();
    if (text_of(entry->key()) == "key" && value != nullptr && value->size() >= kBackupKeyBytes)
      return BackupKey(std::string(value->begin(), value->end()));
  }
  return Error(Code::kInvalid, fmt::format("the Secret {} in kube-system has no key of 32 bytes or "
                                           "more under the name \"key\"",
                                           kSecretName));
}

// HKDF's step "extract", with the purpose as the salt. So `openssl dgst -hmac` computes a password
// without the secret in its command line.
std::string BackupKey::derive(const std::string& purpose) const {
  std::array<uint8_t, kBackupKeyBytes> digest{};
  KUBUS_CHECK(HMAC(EVP_sha256(), purpose.data(), static_cast<int>(purpose.size()),
                   as_bytes(secret_).data(), secret_.size(), digest.data(), nullptr) != nullptr);
  return to_hex(ByteView(digest.data(), digest.size()));
}

// The purposes of public values have a slash, which no repository's name has.
std::string BackupKey::id() const {
  return derive("id/").substr(0, kShortHashDigits);
}

std::string BackupKey::repository_name(const Object& claim, const std::string& node) const {
  constexpr size_t kMaxNameBytes = 100, kHashDigits = 16;
  std::string purpose = fmt::format("claim/{}{}{}", claim.uid(), node.empty() ? "" : "/", node);
  return fmt::format("{}_{}_{}", claim.ns(), claim.name().substr(0, kMaxNameBytes),
                     derive(purpose).substr(0, kHashDigits));
}

std::string BackupKey::password(const std::string& repository) const {
  return derive(repository.substr(repository.rfind('/') + 1));
}

Result<Repositories> Repositories::list(Session& session, const BackupDestination& destination,
                                        const BackupKey& key, const std::string& folder) {
  auto files = destination.run({"lsf", "--recursive", "--files-only", "--max-depth=4",
                                "--include=/" + folder + "/*/config",
                                "--include=/" + folder + "/*/locks/*", destination.root()});
  if (!files) return files.error();
  Repositories out(session, destination, key);
  for (const std::string& file : *files) {
    std::vector<std::string_view> parts = split_text(file, '/');
    if (parts.size() < 3) continue;
    out.locked_[fmt::format("{}/{}", parts[0], parts[1])] |= parts[2] == "locks";
  }
  return out;
}

std::vector<std::string> Repositories::all() const {
  std::vector<std::string> out;
  for (const auto& [repository, locked] : locked_) out.push_back(repository);
  return out;
}

Status Repositories::prepare(const std::string& repository) {
  auto known = locked_.find(repository);
  if (known != locked_.end() && !known->second) return {};
  Status s = run_restic(repository, {known == locked_.end() ? "init" : "unlock"});
  if (s) locked_[repository] = false;
  return s;
}

Status Repositories::keep_only(const std::string& repository,
                               const std::vector<std::string>& tags) {
  if (tags.empty()) {
    auto purged = destination_.run({"purge", destination_.path(repository)});
    return purged ? Status() : purged.error();
  }
  if (Status s = prepare(repository); !s) return s;
  std::vector<std::string> words{"forget", "--prune", "--group-by="};
  for (const std::string& tag : tags) words.push_back("--keep-tag=" + tag);
  return run_restic(repository, std::move(words));
}

Status Repositories::run_restic(const std::string& repository,
                                std::vector<std::string> words) const {
  std::string program = find_program("restic");
  if (program.empty()) {
    return Error(Code::kUnavailable,
                 "restic is not installed on the machine that takes the backup; there, " +
                     how_to_install("restic"));
  }
  std::string location =
      (destination_.is_local() ? "local:" : "rclone:") + destination_.path(repository);
  words.insert(words.begin(), {program, "--repo=" + location, "--cleanup-cache",
                               "--cache-dir=" + session_.layout().dir + "/backup-cache"});
  auto variables = backups::restic_variables(key_.password(repository));
  const char* path = std::getenv("PATH");
  variables["PATH"] = fmt::format(
      "{}:{}", std::filesystem::path(destination_.command({})[0]).parent_path().string(),
      path != nullptr ? path : "/usr/bin:/bin");
  backups::ResticOutput output;
  auto restic = stream::start_program(
      session_.host().loop(), {.argv = std::move(words),
                               .variables = std::move(variables),
                               .directory = ".",
                               .third_descriptor = true,
                               .on_line = [&](std::string_view line) { output.add(line); }});
  if (!restic) return restic.error();
  std::optional<stream::End> end;
  stream::Stream::Handlers h;
  h.ended = [&](const stream::End& e) { end = e; };
  (*restic)->listen(std::move(h));
  if (!session_.run_until([&] { return end.has_value(); }))
    return Error(Code::kTimeout, "interrupted");
  return end->status ? output.result(end->exit_code) : end->status;
}

}  // namespace kubus::machine
