// ConfigMap: checks keys, size and immutability, and publishes the cluster's authority.
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxConfigMapBytes = 1024 * 1024;

class ConfigMap final : public KindBehaviour {
 public:
  void prepare_create(Context& ctx, json::object& object) const override {
    publish_authority(ctx, object, &object);
  }
  void prepare_update(Context& ctx, const json::object& before,
                      json::object& after) const override {
    publish_authority(ctx, before, &after);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& data = object_in(object, "data");
    const json::object& binary = object_in(object, "binaryData");
    size_t bytes = check_keys(data, "data", errors);
    bytes += check_keys(binary, "binaryData", errors) * 3 / 4;
    for (const auto& entry : binary) {
      if (data.contains(entry.key())) {
        errors->invalid(keyed("data", entry.key()), json::value(entry.key()),
                        "binaryData has this key too");
      }
    }
    if (bytes > kMaxConfigMapBytes) errors->too_long("", kMaxConfigMapBytes);
    if (before == nullptr || !flag_in(*before, "immutable")) return;
    if (!flag_in(object, "immutable"))
      errors->forbidden("immutable", "field is immutable once it is true");
    for (const char* key : {"data", "binaryData"}) {
      if (!same(*before, object, key))
        errors->forbidden(key, "field is immutable when `immutable` is set");
    }
  }

  void warn(const json::object*, const json::object& object,
            std::vector<std::string>* warnings) const override {
    const json::object& meta = object_in(object, "metadata");
    if (text_in(meta, "name") != "coredns-custom" || text_in(meta, "namespace") != "kube-system")
      return;
    warnings->emplace_back(
        "the DNS of Kubus doesn't read coredns-custom; set dnsHosts or dnsForwards with `kubus "
        "edit clustersettings cluster`");
  }

 private:
  static void publish_authority(const Context& ctx, const json::object& named,
                                json::object* object) {
    bool publishes = text_in(object_in(named, "metadata"), "name") == kAuthorityMap;
    if (publishes && !ctx.cluster_ca.empty())
      (*object)["data"] = json::object{{"ca.crt", ctx.cluster_ca}};
  }

  static size_t check_keys(const json::object& map, std::string_view path, FieldErrors* errors) {
    size_t bytes = 0;
    for (const auto& [key, v] : map) {
      bytes += text_of(v).size();
      std::string wrong = validation::check_config_key(key);
      if (!wrong.empty()) errors->invalid(keyed(path, key), json::value(key), wrong);
    }
    return bytes;
  }
};

}  // namespace

KUBUS_KIND("", ConfigMap, ConfigMap);

}  // namespace kubus::store::kinds
