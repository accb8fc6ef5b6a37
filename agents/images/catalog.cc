#include "agents/images/catalog.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/image/name.h"

namespace kubus::images {
namespace {

namespace json = boost::json;

constexpr bus::Duration kCheckEvery = std::chrono::minutes(5);
// From the last byte of a download until containerd has it in place; on a busy machine several
// times as long.
constexpr bus::Duration kSettleTime = std::chrono::seconds(2);
constexpr int kChecks = 10;
constexpr bus::Duration kRetryAfter = std::chrono::seconds(10);

const schema::KindInfo& images_kind() {
  return schema::builtin_kind("kubus.io", "images");
}

const images::v1::ImageSpec* spec_of(const Object& image) {
  return image.as<images::v1::Image>()->spec();
}

std::string name_of(const Object& image) {
  const auto* spec = spec_of(image);
  return spec ? string_of(spec->image()) : "";
}

std::string digest_in(const Object& image) {
  const auto* spec = spec_of(image);
  return spec ? string_of(spec->digest()) : "";
}

std::map<std::string, std::string> offers_of(const Object& image) {
  std::map<std::string, std::string> out;
  const auto* spec = spec_of(image);
  if (!spec || !spec->nodes()) return out;
  for (const auto* entry : *spec->nodes()) out[string_of(entry->key())] = string_of(entry->value());
  return out;
}

std::string patch_of(const std::string& node, const json::value& address) {
  return json::serialize(json::object{{"spec", {{"nodes", {{node, address}}}}}});
}

}  // namespace

Catalog::Catalog(bus::Ports ports, LocalImages& local, CatalogOptions options)
    : ports_(ports),
      local_(local),
      options_(std::move(options)),
      client_(ports, options_.client),
      images_(ports, client_, {.kind = &images_kind()}),
      reconciler_(ports, client_, {.name = "images"}, {&images_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  images_.on_change([this](const kit::Informer::Change& change) {
    const Object& image = change.now ? change.now : change.before;
    if (!change.now) settled_.erase(std::string(image.name()));
    if (change.now) reconciler_.add(std::string(image.name()), image.revision());
  });
  images_.start();
  check_all();
}

// ---- what the cluster has ----

std::string Catalog::digest_of(const std::string& name) const {
  Object image = images_.find("", agents::image_object_name(name));
  return image && !image.terminating() && name_of(image) == name ? digest_in(image) : "";
}

std::vector<std::string> Catalog::digests_in(const std::string& repository) const {
  std::vector<std::string> out;
  for (const auto& [key, image] : images_.all()) {
    if (!image.terminating() && agents::repository_of(name_of(image)) == repository)
      out.push_back(digest_in(image));
  }
  return out;
}

std::vector<std::string> Catalog::sources_of(const std::string& repository) const {
  std::set<std::string> found;
  for (const auto& [key, image] : images_.all()) {
    if (image.terminating() || agents::repository_of(name_of(image)) != repository) continue;
    for (const auto& [node, address] : offers_of(image)) {
      // A former node may have had this address.
      if (node != options_.node && address != options_.address) found.insert(address);
    }
  }
  std::vector<std::string> out(found.begin(), found.end());
  for (size_t i = out.size(); i > 1; --i) std::swap(out[i - 1], out[ports_.random.below(i)]);
  return out;
}

// ---- what this node has ----

void Catalog::check_all() {
  for (const auto& [key, image] : images_.all()) reconciler_.add(key.second);
  timer_ = ports_.clock.after(kCheckEvery, [this] { check_all(); });
}

void Catalog::check_soon(const std::string& repository) {
  for (const auto& [key, image] : images_.all()) {
    if (agents::repository_of(name_of(image)) != repository) continue;
    settled_.erase(key.second);  // the image may have been replaced meanwhile
    checks_[key.second] = 1;
    reconciler_.add(key.second, {}, kSettleTime);
  }
}

void Catalog::reconcile(kit::Pass& pass) {
  Object image = images_.find("", pass.key());
  if (!image || busy_.count(pass.key())) return;
  if (image.terminating()) return remove(pass, image);
  if (is_current(pass.key(), name_of(image), digest_in(image))) report(pass, image);
}

// The finalizer keeps the object until the last node that offers the image has removed it.
void Catalog::remove(kit::Pass& pass, const Object& image) {
  std::string uid(image.uid());
  if (settled_[pass.key()] != uid) return remove_here(pass.key(), name_of(image), uid);
  auto offers = offers_of(image);
  if (offers.erase(options_.node) > 0)
    return pass.merge_patch(image.key(), patch_of(options_.node, nullptr), "", uid);
  if (!offers.empty()) return;
  json::array others;
  const auto* finalizers = image.meta().finalizers();
  for (const std::string& f : strings_of(finalizers)) {
    if (f != agents::kImageFinalizer) others.emplace_back(f);
  }
  if (!finalizers || others.size() == finalizers->size()) return;
  json::object patch{{"metadata", {{"finalizers", std::move(others)}}}};
  pass.merge_patch(image.key(), json::serialize(patch), "", uid, image.revision());
}

void Catalog::report(kit::Pass& pass, const Object& image) {
  auto offers = offers_of(image);
  auto own = offers.find(options_.node);
  bool complete = local_.contents_of(digest_in(image)).complete;
  auto checks = checks_.find(pass.key());
  if (checks != checks_.end() && (complete || checks->second == kChecks)) {
    checks_.erase(checks);
  } else if (checks != checks_.end()) {
    pass.again_after(kSettleTime * checks->second++);
  }
  if (own == offers.end() ? !complete || offers.size() >= kMaxOffers
                          : complete && own->second == options_.address)
    return;
  json::value address = complete ? json::value(options_.address) : json::value(nullptr);
  pass.merge_patch(image.key(), patch_of(options_.node, address), "", image.uid());
}

// An import replaces an earlier image of the same name on all nodes: without the name there, the
// next Pod fetches the new one.
bool Catalog::is_current(const std::string& key, const std::string& name,
                         const std::string& digest) {
  if (settled_[key] == digest) return true;
  busy_.insert(key);
  local_.list(lifetime_.bind(
      [this, key, name, digest](const auto& all) { on_listed(key, name, digest, all); }));
  return false;
}

void Catalog::on_listed(const std::string& key, const std::string& name, const std::string& digest,
                        const Result<std::vector<agents::NamedImage>>& all) {
  if (!all) return settle(key, "", all.error());
  bool outdated = std::any_of(all->begin(), all->end(), [&](const agents::NamedImage& image) {
    return image.name == name && image.digest != digest;
  });
  if (outdated) return remove_here(key, name, digest);
  settle(key, digest, {});
}

void Catalog::remove_here(const std::string& key, const std::string& name,
                          const std::string& state) {
  busy_.insert(key);
  ports_.log.info("removing " + name + " from this node: it was removed or replaced");
  local_.remove(
      name, lifetime_.bind([this, key, state](const Status& done) { settle(key, state, done); }));
}

void Catalog::settle(const std::string& key, const std::string& state, const Status& status) {
  busy_.erase(key);
  if (status) settled_[key] = state;
  // containerd starts together with this agent.
  bool starting = !status && status.error().code == Code::kUnavailable &&
                  ports_.clock.now() - started_ < kRetryAfter;
  if (!status && !starting) ports_.log.warn("images: " + status.error().message);
  reconciler_.add(key, {}, status ? bus::Duration() : kRetryAfter);
}

}  // namespace kubus::images
