#include "services/common/kinds/storage/csi.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/host/secrets/sha256.h"

namespace kubus::storage {

CsiHandle csi_handle_of(const Object& volume) {
  const auto* spec = volume ? volume.as<core::v1::PersistentVolume>()->spec() : nullptr;
  if (!spec || !spec->csi()) return {};
  return {string_of(spec->csi()->driver()), string_of(spec->csi()->volume_handle())};
}

std::string attachment_id(const CsiHandle& volume) {
  return fmt::format("kubernetes.io/csi/{}^{}", volume.driver, volume.handle);
}

std::string attachment_name(const CsiHandle& volume, std::string_view node) {
  return fmt::format("csi-{}",
                     csi_digest(fmt::format("{}{}{}", volume.handle, volume.driver, node)));
}

std::string csi_digest(std::string_view text) {
  auto digest = secrets::sha256(as_bytes(text));
  return fmt::format("{:02x}", fmt::join(digest.begin(), digest.end(), ""));
}

Quantity capacity_in_status(const Object& claim) {
  const auto* status = claim.as<core::v1::PersistentVolumeClaim>()->status();
  if (!status || !status->capacity()) return {};
  for (const auto* e : *status->capacity()) {
    if (text_of(e->key()) == "storage")
      return Quantity::parse(text_of(e->value())).value_or(Quantity());
  }
  return {};
}

bool needs_attachment(const Object& driver) {
  const auto* spec = driver ? driver.as<v1::CSIDriver>()->spec() : nullptr;
  return !spec || spec->attach_required().value_or(true);
}

bool allows_many_nodes(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  return spec && std::ranges::any_of(strings_of(spec->access_modes()),
                                     [](const std::string& m) { return m.ends_with("Many"); });
}

std::set<std::string> volumes_in_use(const Object& node) {
  const auto* status = node.as<core::v1::Node>()->status();
  if (!status) return {};
  std::vector<std::string> listed = strings_of(status->volumes_in_use());
  return {listed.begin(), listed.end()};
}

}  // namespace kubus::storage
