#include "agents/machine/backups/inspection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>

#include "agents/machine/backups/names.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/sha256.h"
#include "services/history/records/file/file.h"

namespace kubus::machine {
namespace {

int64_t share_of_archive(const std::string& name) {
  return secrets::sha256(as_bytes(name))[0] % kDataShares + 1;
}

}  // namespace

// The reader verifies the checksum of each block, and the trailer.
Status read_whole_archive(const std::string& file) {
  auto reader = archive::FileReader::open(file);
  if (!reader) return reader.error();
  for (;;) {
    auto block = (*reader)->next();
    if (!block || block->empty()) return block ? Status() : block.error();
  }
}

std::string damage_of_claim(const SavedClaim& claim, const Error& why) {
  return fmt::format("the backups of {} in {} are damaged: {}", claim.title(), claim.repository,
                     why.message);
}

void Inspection::note_damage(const std::string& path, std::string sentence) {
  if (ledger_.damaged.emplace(path, sentence).second) found_.push_back(std::move(sentence));
}

Status Inspection::note_unchecked(const std::string& path, const Error& why) {
  if (why.code == Code::kTimeout) return why;
  unchecked_.emplace(path, why.message);
  return {};
}

std::string Inspection::unchecked() const {
  if (unchecked_.empty()) return "";
  const auto& [path, reason] = *unchecked_.begin();
  std::string parts = path;
  if (unchecked_.size() > 1) parts += fmt::format(" and {} more", unchecked_.size() - 1);
  return fmt::format("{} couldn't be checked, so no old backup was deleted: {}", parts, reason);
}

std::string Inspection::problem() const {
  if (!lost_all_) return fmt::to_string(fmt::join(found_, "; "));
  return fmt::format(
      "{0} has lost all earlier backups, the last of them {1}. Is a share not mounted? If you have "
      "removed them, run `kubus backup verify {0}`",
      destination_.root(), ledger_.files.rbegin()->first);
}

Status Inspection::check_archives(const std::map<std::string, int64_t>& files) {
  std::vector<std::string> known;
  for (const auto& [name, size] : ledger_.files) {
    if (is_archive_name(name)) known.push_back(name);
  }
  lost_all_ = !known.empty() && std::ranges::none_of(known, [&](const std::string& name) {
    return files.contains(name);
  });
  for (const std::string& name : lost_all_ ? std::vector<std::string>() : known) {
    int64_t size = ledger_.files.at(name);
    // People delete old backups, but hardly the newest one, or half of one.
    if (!files.contains(name) && (name == known.back() || files.contains(manifest_name(name))))
      note_damage(name, name + " has disappeared");
    if (!files.contains(name)) continue;
    std::string manifest = manifest_name(name);
    if (ledger_.files.contains(manifest) && !files.contains(manifest))
      note_damage(name, fmt::format("{} is damaged: {} is missing", name, manifest));
    if (files.at(name) != size)
      note_damage(name, fmt::format("{} is damaged: it had {} bytes, and has {}", name, size,
                                    files.at(name)));
    if (ledger_.damaged.contains(name) || std::ranges::count(shares_, share_of_archive(name)) == 0)
      continue;
    if (Status s = read_archive(name); !s) return s;
  }
  return {};
}

Status Inspection::read_archive(const std::string& name) {
  auto copy = destination_.download(name);
  if (!copy) return note_unchecked(name, copy.error());
  Status sound = read_whole_archive(*copy);
  std::remove(copy->c_str());
  if (sound) return {};
  if (sound.error().code != Code::kInvalid) return note_unchecked(name, sound.error());
  note_damage(name, fmt::format("{} is damaged: {}", name, sound.error().message));
  return {};
}

Result<BackupManifests> Inspection::read_manifests(const std::vector<std::string>& archives) {
  BackupManifests out;
  if (archives.empty()) return out;
  std::string folder = destination_.scratch("manifests"), list = destination_.scratch("wanted"),
              names;
  for (const std::string& archive : archives) names += manifest_name(archive) + "\n";
  if (Status s = write_file(list, names); !s) return s.error();
  auto copied = destination_.run({"copy", "--files-from-raw=" + list, destination_.root(), folder});
  for (const std::string& archive : archives) {
    std::string name = manifest_name(archive);
    // A copy that has failed may have left a part of any file.
    Result<std::string> text = destination_.undelivered(name);
    if (!copied) text = copied.error();
    if (copied && exists(folder + "/" + name)) text = read_file(folder + "/" + name);
    if (!text) {
      if (Status s = note_unchecked(name, text.error()); !s) return s.error();
      continue;
    }
    auto manifest = parse_manifest(*text);
    if (manifest)
      out.emplace(archive, *std::move(manifest));
    else
      note_damage(archive,
                  fmt::format("{} is damaged: {}: {}", archive, name, manifest.error().message));
  }
  return out;
}

void Inspection::check_snapshots(const Repositories& repositories, const BackupManifests& earlier) {
  for (const auto& [archive, manifest] : earlier) {
    for (const SavedClaim& claim : manifest.claims) {
      if (Status s = claim.snapshot.empty() ? Status() : repositories.check_listed(claim); !s)
        note_damage(claim.repository, damage_of_claim(claim, s.error()));
    }
  }
}

Status Inspection::check_repository(const Repositories& repositories, const SavedClaim& claim,
                                    const BackupKey& key) {
  std::vector<std::string> readings;
  for (int64_t share : shares_)
    readings.push_back(fmt::format("--read-data-subset={}/{}", share, kDataShares));
  if (std::ssize(readings) == kDataShares) readings = {"--read-data"};
  if (readings.empty()) readings = {""};
  checked_.insert(claim.repository);
  for (const std::string& reading : readings) {
    Status s = repositories.check(claim.repository, key, reading);
    if (s) continue;
    if (s.error().code != Code::kInvalid) return note_unchecked(claim.repository, s.error());
    note_damage(claim.repository, damage_of_claim(claim, s.error()));
    return s;
  }
  return {};
}

// Also those of claims that have failed: damage may be the reason, and would repeat it for good.
Status Inspection::check_new(const Repositories& repositories, const BackupKey& key,
                             BackupManifest* manifest) {
  std::vector<std::string> existing = repositories.all();
  for (SavedClaim& claim : manifest->claims) {
    if (std::ranges::count(existing, claim.repository) == 0) continue;
    Status s = check_repository(repositories, claim, key);
    if (s) continue;
    if (s.error().code != Code::kInvalid) return s;
    if (!claim.error.empty()) continue;
    claim.error = fmt::format("its repository is damaged, so the next backup starts a new one: {}",
                              s.error().message);
    claim.snapshot.clear();
  }
  return {};
}

Status Inspection::check_earlier(const Repositories& repositories, const BackupKeys& keys,
                                 const BackupManifests& earlier) {
  for (const auto& [archive, manifest] : earlier) {
    const BackupKey* key = find_backup_key(keys, manifest.key_id);
    for (const SavedClaim& claim : manifest.claims) {
      if (shares_.empty() || key == nullptr || claim.snapshot.empty() ||
          checked_.contains(claim.repository) || ledger_.damaged.contains(claim.repository))
        continue;
      if (Status s = check_repository(repositories, claim, *key);
          !s && s.error().code != Code::kInvalid)
        return s;
    }
  }
  return {};
}

}  // namespace kubus::machine
