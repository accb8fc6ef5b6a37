#include "agents/machine/backups/manifest.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <iterator>
#include <set>

#include "agents/machine/backups/names.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/kinds/backups/job.h"

namespace kubus::machine {
namespace {

constexpr int64_t kManifestVersion = 1;

bool is_valid_claim(const SavedClaim& claim) {
  bool has_repository = is_repository_path(claim.repository);
  if (claim.ns.empty() || (!claim.repository.empty() && !has_repository)) return false;
  if (claim.snapshot.empty()) return claim.error.empty() != claim.left_out.empty();
  return has_repository && backups::is_snapshot_id(claim.snapshot) && claim.error.empty() &&
         claim.left_out.empty();
}

// Returns the titles of what the backup should have had. It may have other images of a namespace.
std::set<std::string> lacking_in(const BackupManifest& manifest) {
  std::set<std::string> out;
  for (const SavedClaim& claim : manifest.claims) {
    if (claim.of_images() ? claim.snapshot.empty() : !claim.error.empty())
      out.insert(claim.title());
  }
  return out;
}

}  // namespace

bool BackupManifest::complete() const {
  return std::ranges::all_of(claims, [](const SavedClaim& c) { return c.error.empty(); });
}

std::string BackupManifest::failures() const {
  constexpr size_t kMaxNamed = 3;
  std::string out;
  size_t count = 0;
  for (const SavedClaim& claim : claims) {
    if (!claim.error.empty() && ++count <= kMaxNamed)
      out.append(out.empty() ? "" : "; ").append(claim.title() + ": " + claim.error);
  }
  if (count > kMaxNamed) out += "; and " + std::to_string(count - kMaxNamed) + " more claims";
  return out;
}

std::string text_of_manifest(const BackupManifest& manifest) {
  boost::json::array claims, images;  // earlier releases refuse a claim without a name
  for (const SavedClaim& claim : manifest.claims) {
    boost::json::object entry{{"namespace", claim.ns}};
    for (auto [key, value] : {std::pair("name", &claim.name),
                              {"namespaceUID", &claim.ns_uid},
                              {"node", &claim.node},
                              {"repository", &claim.repository},
                              {"snapshot", &claim.snapshot},
                              {"error", &claim.error},
                              {"leftOut", &claim.left_out}}) {
      if (!value->empty()) entry[key] = repaired_utf8(*value);
    }
    for (auto [key, name] : {std::pair("reading", backups::name_of(claim.consistency.reading)),
                             {"database", backups::name_of(claim.consistency.database)}}) {
      if (!name.empty() && !claim.snapshot.empty()) entry[key] = name;
    }
    (claim.of_images() ? images : claims).push_back(std::move(entry));
  }
  boost::json::object out{{"version", kManifestVersion}, {"keyID", manifest.key_id}};
  out["claims"] = std::move(claims);
  if (!images.empty()) out["images"] = std::move(images);
  return boost::json::serialize(out) + "\n";
}

Result<BackupManifest> parse_manifest(std::string_view text) {
  boost::system::error_code ignored;
  boost::json::value file = boost::json::parse(text, ignored);
  int64_t version = number_in(file, "version");
  if (version > kManifestVersion) return Error(Code::kBadRequest, "a later release has written it");
  Error malformed(Code::kBadRequest, "it is malformed");
  if (version != kManifestVersion || !value_in(file, "claims").is_array()) return malformed;
  BackupManifest out{string_in(file, "keyID")};
  // The images come first, so that a Pod finds its image once its claim has the files.
  for (std::string_view list : {"images", "claims"}) {
    for (const boost::json::value& c : array_in(file, list)) {
      out.claims.push_back({string_in(c, "namespace"), string_in(c, "name"), string_in(c, "node"),
                            string_in(c, "repository"), string_in(c, "snapshot"),
                            string_in(c, "error"), string_in(c, "leftOut")});
      SavedClaim& added = out.claims.back();
      added.consistency = {backups::reading_named(text_in(c, "reading")),
                           backups::database_named(text_in(c, "database"))};
      added.ns_uid = string_in(c, "namespaceUID");
      if (!is_valid_claim(added) || added.of_images() != (list == "images")) return malformed;
    }
  }
  return out;
}

std::vector<std::string> outdated_volume_backups(
    const std::map<std::string, BackupManifest>& by_name, const std::string& saved, int64_t keep) {
  auto newest = by_name.find(saved);
  if (keep <= 0 || newest == by_name.end()) return {};
  std::set<std::string> lacking = lacking_in(newest->second);
  std::set<std::string> unsound = lacking;
  for (const SavedClaim& claim : newest->second.claims) {
    if (claim.consistency.is_torn()) unsound.insert(claim.title());
  }
  std::vector<std::string> out;
  int64_t complete = 0, incomplete = 0;
  for (auto at = std::make_reverse_iterator(std::next(newest)); at != by_name.rend(); ++at) {
    const BackupManifest& manifest = at->second;
    bool stays = complete < keep && (manifest.complete() || incomplete < keep);
    ++(manifest.complete() ? complete : incomplete);
    const std::set<std::string> partial = lacking_in(manifest);
    for (const SavedClaim& claim : manifest.claims) {
      if (claim.snapshot.empty() || partial.contains(claim.title())) continue;
      if (lacking.erase(claim.title()) > 0) stays = true;
      if (!claim.consistency.is_torn() && unsound.erase(claim.title()) > 0) stays = true;
    }
    if (!stays) out.push_back(at->first);
  }
  return out;
}

}  // namespace kubus::machine
