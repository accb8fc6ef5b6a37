#include "agents/kubelet/workers/pull_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "agents/kubelet/pods/images.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kOpenToAll = "*";  // in place of a proof
constexpr size_t kMaxProofs = 128;       // of one image; without its proof, a Pod pulls again
constexpr std::chrono::hours kGuardOutlastsPull{24};

std::string repository_in(const std::string& name) {
  return agents::repository_of(full_name(name));
}

std::set<std::string> repositories_of(const Image& image) {
  std::set<std::string> out;
  for (const auto* names : {&image.tags, &image.digests}) {
    for (const std::string& name : *names) out.insert(repository_in(name));
  }
  return out;
}

// Returns hashes of the credentials and of their Secret.
std::vector<std::string> proofs_of(const Image& image, const Credentials& c) {
  if (!is_from_pull_secret(c)) return {kOpenToAll};
  std::string login = image.id;
  for (const std::string* part : {&c.user, &c.password, &c.identity_token, &c.registry_token})
    login += fmt::format(" {}:{}", part->size(), *part);
  return {agents::sha256(login), agents::sha256(c.secret)};
}

}  // namespace

// The file has a line "REPOSITORY" for each, and lines "REPOSITORY IMAGE-ID PROOF...".
PullRecords::PullRecords(bus::Clock& clock, std::string path)
    : clock_(clock), path_(std::move(path)), saved_(path_.empty() ? "" : read_or_empty(path_)) {
  std::istringstream lines(saved_);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string name, id;
    words >> name >> id;
    Repository& repository = repositories_[name];
    repository.last_pull = clock_.now();
    for (std::string proof; words >> proof;) repository.proofs[id].push_back(proof);
  }
}

Status PullRecords::save() {
  std::string text;
  for (const auto& [name, repository] : repositories_) {
    text += name + "\n";
    for (const auto& [id, proofs] : repository.proofs)
      text += fmt::format("{} {} {}\n", name, id, fmt::join(proofs, " "));
  }
  if (path_.empty() || text == saved_) return {};
  Status written = write_file(path_, text, kSecretMode);
  if (written) saved_ = std::move(text);
  return written;
}

Status PullRecords::guard(const std::string& name, const std::vector<Image>& present) {
  auto [guarded, fresh] = repositories_.try_emplace(repository_in(name));
  guarded->second.last_pull = clock_.now();
  std::set<std::string> ids, used;
  for (const Image& image : present) {
    std::set<std::string> own = repositories_of(image);
    if (fresh && own.contains(guarded->first)) guarded->second.proofs[image.id] = {kOpenToAll};
    ids.insert(image.id);
    used.merge(own);
  }
  for (auto& [each, repository] : repositories_)
    std::erase_if(repository.proofs, [&](const auto& image) { return !ids.contains(image.first); });
  std::erase_if(repositories_, [&](const auto& each) {
    return !used.contains(each.first) && clock_.now() - each.second.last_pull > kGuardOutlastsPull;
  });
  return save();
}

Status PullRecords::add(const std::string& name, const Image& image, const Credentials& with) {
  auto guarded = repositories_.find(repository_in(name));
  if (guarded == repositories_.end()) return {};
  std::vector<std::string>& known = guarded->second.proofs[image.id];
  if (!is_from_pull_secret(with)) known.clear();
  for (std::string& proof : proofs_of(image, with)) {
    if (std::ranges::count(known, proof) + std::ranges::count(known, kOpenToAll) > 0) continue;
    if (known.size() >= kMaxProofs) known.erase(known.begin());
    known.push_back(std::move(proof));
  }
  return save();
}

bool PullRecords::allows(const std::string& name, const Image& image,
                         const std::vector<Credentials>& credentials) const {
  if (is_imported(image)) return true;
  std::vector<std::string> offered{kOpenToAll};
  for (const Credentials& c : credentials)
    std::ranges::move(proofs_of(image, c), std::back_inserter(offered));
  // A runtime also finds an image by its id, which names none of its repositories.
  std::set<std::string> asked = repositories_of(image);
  if (asked.contains(repository_in(name))) asked = {repository_in(name)};
  return std::ranges::all_of(asked, [&](const std::string& each) {
    auto guarded = repositories_.find(each);
    if (guarded == repositories_.end()) return true;
    auto known = guarded->second.proofs.find(image.id);
    return known != guarded->second.proofs.end() &&
           std::ranges::find_first_of(known->second, offered) != known->second.end();
  });
}

}  // namespace kubus::kubelet
