#include "services/common/host/image/output.h"

#include <algorithm>
#include <sstream>

#include "schemas/lib/base/strings.h"
#include "services/common/host/image/containerd_errors.h"

namespace kubus::agents {
namespace {

constexpr const char* kDigest = "sha256:";

// Ids and names with a digest follow from tags.
bool is_tag_name(const std::string& name) {
  return !name.starts_with(kDigest) && name.find('@') == std::string::npos;
}

}  // namespace

// "unpacking kubus.local/web:1 (sha256:…)...done"
std::vector<NamedImage> read_imported(const std::string& output) {
  std::vector<NamedImage> out;
  std::istringstream in(output);
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string verb, name, digest;
    words >> verb >> name >> digest;
    size_t end = digest.find(')');
    if (verb != "unpacking" || !digest.starts_with("(") || end == std::string::npos) continue;
    out.push_back({name, digest.substr(1, end - 1)});
  }
  return out;
}

std::string read_refusal(const std::string& output) {
  std::string out;
  for (std::string_view line : split_text(output, '\n')) {
    // The error continues the line of the step that has failed.
    if (line.starts_with("unpacking "))
      line.remove_prefix(std::min(line.find("ctr: "), line.size()));
    if (line.empty() || line.starts_with("time=")) continue;
    out.append(out.empty() ? "" : "; ").append(line);
  }
  if (out.empty()) return "ctr has ended without a reason";
  const bool is_damaged = containerd_error::matches(out, containerd_error::kArchiveDamaged);
  return is_damaged ? "the file is damaged or incomplete: " + out : out;
}

// Name, media type, digest, and more.
std::vector<NamedImage> read_listed(const std::string& output) {
  std::vector<NamedImage> out;
  std::istringstream in(output);
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string name, type, digest;
    words >> name >> type >> digest;
    if (digest.starts_with(kDigest)) out.push_back({name, digest});
  }
  return out;
}

std::vector<std::string> names_of(const std::vector<NamedImage>& all, const std::string& tag) {
  auto wanted = std::find_if(all.begin(), all.end(), [&](const auto& i) { return i.name == tag; });
  if (wanted == all.end()) return {};
  std::vector<std::string> out{tag};
  std::string repository = tag.substr(0, tag.rfind(':'));
  bool last = true, last_of_repository = true;
  for (const NamedImage& other : all) {
    if (other.digest != wanted->digest || other.name == tag || !is_tag_name(other.name)) continue;
    last = false;
    last_of_repository &= other.name.substr(0, other.name.rfind(':')) != repository;
  }
  for (const NamedImage& other : all) {
    if (other.digest != wanted->digest || is_tag_name(other.name)) continue;
    bool of_repository = other.name.starts_with(repository + "@");
    if (last || (of_repository && last_of_repository)) out.push_back(other.name);
  }
  return out;
}

}  // namespace kubus::agents
