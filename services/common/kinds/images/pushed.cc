#include "services/common/kinds/images/pushed.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <cctype>

#include "schemas/images/v1/pushed_generated.h"
#include "schemas/lib/base/ascii.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/lookup.h"

namespace kubus::pushed {
namespace {

constexpr std::string_view kSha256 = "sha256:";

// The specification's form: words with ".", "_", "__" or dashes between them.
bool is_component(std::string_view text) {
  if (text.empty() || !is_lower_or_digit(text.front()) || !is_lower_or_digit(text.back()))
    return false;
  std::string between;
  for (char c : text) {
    if (!is_lower_or_digit(c)) {
      between += c;
      continue;
    }
    bool dashes = between.find_first_not_of('-') == std::string::npos;
    if (!dashes && between != "." && between != "_" && between != "__") return false;
    between.clear();
  }
  return true;
}

}  // namespace

const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "pushedimages");
  return kKind;
}

bool is_digest(std::string_view text) {
  constexpr size_t kHexDigits = 64;
  return text.starts_with(kSha256) && is_hex(text.substr(kSha256.size()), kHexDigits);
}

bool is_tag(std::string_view text) {
  constexpr size_t kMaxTag = 128;
  auto word = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; };
  return !text.empty() && text.size() <= kMaxTag && word(text[0]) &&
         std::ranges::all_of(text, [&](char c) { return word(c) || c == '.' || c == '-'; });
}

// With the host and any namespace, the name stays within the runtimes' 255 characters.
bool is_repository(std::string_view text) {
  constexpr size_t kMaxRepository = 170;
  return !text.empty() && text.size() <= kMaxRepository &&
         std::ranges::all_of(split_text(text, '/'), is_component);
}

bool has_host(std::string_view image) {
  if (image.find('/') == std::string_view::npos) return false;
  std::string_view host = image.substr(0, image.find_first_of(":/"));
  if (host.ends_with('.')) host.remove_suffix(1);
  return to_lower(host) == kHost;
}

std::string Reference::text() const {
  return fmt::format("{}/{}/{}{}", kHost, ns, repository,
                     digest.empty() ? ":" + tag : "@" + digest);
}

std::optional<Reference> parse_reference(std::string_view image) {
  if (take_until(&image, '/') != kHost) return std::nullopt;
  Reference out;
  out.ns = take_until(&image, '/');
  if (size_t at = image.find('@'); at != std::string_view::npos) {
    out.digest = image.substr(at + 1);
    image = image.substr(0, at);
    if (!is_digest(out.digest)) return std::nullopt;
  }
  bool tagged = image.find(':') != std::string_view::npos;
  out.repository = take_until(&image, ':');
  out.tag = tagged || !out.digest.empty() ? image : "latest";
  if ((tagged && !is_tag(out.tag)) || !is_repository(out.ns) || !is_repository(out.repository))
    return std::nullopt;
  return out;
}

std::string object_name(std::string_view repository, std::string_view digest) {
  constexpr size_t kShownDigits = 12;
  constexpr uint32_t kFnvPrime = 16777619;
  std::string name(repository);
  uint32_t hash = 0;
  for (char& c : name) {
    hash = (hash ^ static_cast<uint8_t>(c)) * kFnvPrime;
    if (!is_lower_or_digit(c)) c = '-';
  }
  if (name != repository) name += fmt::format("-{:08x}", hash);  // "a/b" is not "a-b"
  take_until(&digest, ':');
  return fmt::format("{}-{}", name, digest.substr(0, kShownDigits));
}

std::string folder_of(const Object& ns) {
  return fmt::format("{}_{}", ns.name(), ns.uid());
}

bool is_folder(std::string_view text) {
  constexpr size_t kMaxFolder = 128;
  return text.size() <= kMaxFolder && is_component(text) && std::ranges::count(text, '_') == 1;
}

Image Image::of(const Object& object) {
  const auto* root = object.as<images::v1::PushedImage>();
  Image out;
  out.ns = object.ns();
  if (const auto* spec = root->spec()) {
    out.repository = text_of(spec->repository());
    out.digest = text_of(spec->digest());
    out.tags = strings_of(spec->tags());
    out.blobs = strings_of(spec->blobs());
    out.platforms = strings_of(spec->platforms());
    out.size = spec->size().value_or(0);
    out.pushed_at_ms = spec->pushed_at().value_or(0);
    out.folder = text_of(spec->folder());
  }
  if (const auto* status = root->status()) {
    out.keepers = strings_of(status->keepers());
    for (const auto* holder : Elements(status->holders()))
      out.holders.push_back({string_of(holder->node()), string_of(holder->address())});
  }
  return out;
}

boost::json::object Image::to_json() const {
  auto list = [](const auto& texts) { return boost::json::array(texts.begin(), texts.end()); };
  return {{"metadata", {{"name", object_name(repository, digest)}, {"namespace", ns}}},
          {"spec",
           {{"repository", repository},
            {"digest", digest},
            {"tags", list(tags)},
            {"blobs", list(blobs)},
            {"size", size},
            {"platforms", list(platforms)},
            {"pushedAt", pushed_at_ms},
            {"folder", folder}}}};
}

bool Image::has_blob(std::string_view blob) const {
  return is_among(blobs, blob);
}

bool Image::is_held_by(std::string_view node) const {
  return std::ranges::any_of(holders, [&](const Holder& holder) { return holder.node == node; });
}

std::string selector_of(std::string_view repository) {
  return fmt::format("spec.repository={}", repository);
}

Object find(const std::vector<Object>& images, const Reference& reference) {
  Object found;
  int64_t latest = -1;
  for (const Object& object : images) {
    if (object.ns() != reference.ns) continue;
    Image image = Image::of(object);
    if (image.repository != reference.repository) continue;
    if (image.digest == reference.digest) return object;
    bool named = reference.digest.empty() ? is_among(image.tags, reference.tag)
                                          : image.has_blob(reference.digest);
    if (!named || image.pushed_at_ms <= latest) continue;
    found = object;
    latest = image.pushed_at_ms;
  }
  return found;
}

}  // namespace kubus::pushed
