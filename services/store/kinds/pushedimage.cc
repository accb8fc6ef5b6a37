// PushedImage: it reaches only the blobs of its namespace, and a node reports only about itself.
#include <algorithm>

#include "bus/actors.h"
#include "services/common/kinds/images/pushed.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class PushedImageRules final : public KindBehaviour {
 public:
  Status admit(Context& ctx, json::object& object) const override {
    constexpr size_t kMaxImages = 2000;  // every node caches them
    if (ctx.lookup.in(ctx.kind, ctx.ns).size() >= kMaxImages)
      return forbidden(ctx.kind, object, "a namespace can have up to 2000 images; remove some");
    return admit_change(ctx, {}, object);
  }

  Status admit_change(Context& ctx, const json::object&, json::object& after) const override {
    json::object& spec = make_object(after, "spec");
    std::string_view folder = text_in(spec, "folder");
    // check_image_folder() decides about the folder of an earlier namespace with this name.
    if (pushed::is_folder(folder) && folder.substr(0, folder.find('_')) == ctx.ns) return {};
    auto ns = ctx.lookup.get({&schema::builtin_kind("", "namespaces"), "", std::string(ctx.ns)});
    if (!ns) return forbidden(ctx.kind, after, "its namespace doesn't exist");
    spec["folder"] = pushed::folder_of(*ns);
    return {};
  }

  void prepare_status(Context& ctx, const json::object& before,
                      json::object& after) const override {
    std::string_view node = bus::node_of_agent(ctx.actor);
    if (node.empty()) return;
    json::object status = object_in(before, "status");
    auto is_own = [&](const json::value& holder) { return text_in(holder, "node") == node; };
    json::array& holders = make_array(status, "holders");
    holders.erase(std::remove_if(holders.begin(), holders.end(), is_own), holders.end());
    const json::array& given = array_in(object_in(after, "status"), "holders");
    const auto* own = std::find_if(given.begin(), given.end(), is_own);
    // The controller would drop the entry of a deleted Node, and its machine would add it again.
    if (own != given.end() &&
        ctx.lookup.get({&schema::builtin_kind("", "nodes"), "", std::string(node)})) {
      auto is_later = [&](const json::value& holder) { return text_in(holder, "node") > node; };
      holders.insert(std::find_if(holders.begin(), holders.end(), is_later), *own);
    }
    after["status"] = std::move(status);
    after["metadata"] = object_in(before, "metadata");
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked c(object, "", errors);
    const Checked spec = c.at("spec"), meta = c.at("metadata");
    auto digest = [](std::string_view text) -> std::string {
      return pushed::is_digest(text) ? "" : "must be sha256: and 64 hexadecimal digits";
    };
    spec.match("digest", digest);
    spec.match_each("blobs", digest);
    spec.match_each("tags", [](std::string_view text) -> std::string {
      return pushed::is_tag(text) ? "" : "must be up to 128 letters, digits and . _ -";
    });
    if (!pushed::is_repository(spec.text("repository")))
      spec.invalid("repository", "must be up to 170 lower case letters, digits and . _ - /");
    for (auto [list, most] : {std::pair("blobs", pushed::kMaxBlobs),
                              {"tags", pushed::kMaxTags},
                              {"platforms", pushed::kMaxTags}}) {
      if (spec.size(list) > most)
        spec.forbidden(list, "must have up to " + std::to_string(most) + " items");
    }
    std::string name = pushed::object_name(spec.text("repository"), spec.text("digest"));
    if (errors->empty() && meta.text("name") != name) meta.invalid("name", "must be " + name);
  }
};

}  // namespace

KUBUS_KIND("kubus.io", PushedImage, PushedImageRules);

}  // namespace kubus::store::kinds
