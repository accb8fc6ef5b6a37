#include "cli/images/importing.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>

#include "agents/machine/interface/local_cluster.h"
#include "agents/machine/session/waiting.h"
#include "bus/kit/requests.h"
#include "cli/objects/changes.h"
#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/image/content.h"
#include "services/common/host/image/image.h"
#include "services/common/host/image/name.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

constexpr auto kOfferTimeout = std::chrono::seconds(10);

Status register_image(Session& session, const agents::NamedImage& image, int64_t bytes) {
  json::value object{{"metadata",
                      {{"name", agents::image_object_name(image.name)},
                       {"finalizers", json::array{agents::kImageFinalizer}}}},
                     {"spec", {{"image", image.name}, {"digest", image.digest}, {"size", bytes}}}};
  auto request = kit::create_request(*image_key(image.name).kind, "", object, {});
  if (!request) return request.error();
  auto answer = session.call(*std::move(request));
  return answer ? Status() : Status(answer.error());
}

// Returns the patch for an import of the same image on a node that doesn't offer it, as after a
// restore on new machines; "" if the node does. Only a change makes its agent check at once.
std::string patch_for_new_source(Session& session, const Object& image, const std::string& node) {
  std::vector<std::string> sources = nodes_with(image);
  if (std::ranges::count(sources, node) > 0) return "";
  json::object removed;
  for (const std::string& source : sources) {
    auto found = session.get({&schema::builtin_kind("", "nodes"), "", source});
    if (!found && found.error().code == Code::kNotFound) removed[source] = nullptr;
  }
  json::object patch;
  patch["metadata"].emplace_object()["annotations"].emplace_object()["kubus.io/imported-again"] =
      std::to_string(image.revision().value());
  patch["spec"].emplace_object()["nodes"] = std::move(removed);
  return json::serialize(patch);
}

// Registers the image. The nodes replace an earlier one of this name.
Status offer(Session& session, const agents::NamedImage& image, int64_t bytes,
             const std::string& node) {
  ObjectKey key = image_key(image.name);
  auto change = [&](const Object& known) -> Result<std::string> {
    // Some node hasn't removed the earlier image yet. It will replace it instead.
    if (known.terminating()) return std::string(R"({"metadata":{"finalizers":null}})");
    if (text_of(known.as<images::v1::Image>()->spec()->digest()) == image.digest)
      return patch_for_new_source(session, known, node);
    return json::serialize(
        json::object{{"spec", {{"digest", image.digest}, {"size", bytes}, {"nodes", nullptr}}}});
  };
  auto known = session.get(key);
  if (known) {
    auto changed = change_object(session, key, change);
    if (!changed) return changed.error();
    if (!known->terminating()) return {};
  } else if (known.error().code != Code::kNotFound) {
    return known.error();
  }
  return register_image(session, image, bytes);
}

// Returns when this machine offers the image to the other nodes.
Status offer_here(Session& session, const agents::NamedImage& image, const std::string& node) {
  agents::ContentStore content(session.layout().containerd() + "/root");
  Status s = offer(session, image, content.contents_of(image.digest).bytes, node);
  if (!s) return s;
  Deadline deadline(session, kOfferTimeout);
  s = await_object(session, image_key(image.name), deadline, [&](const Object& now) {
    auto nodes = now ? nodes_with(now) : std::vector<std::string>();
    return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
  });
  if (!s)
    std::fprintf(stderr, "other nodes can't fetch %s yet; see %s/images.log\n", image.name.c_str(),
                 session.layout().logs().c_str());
  return {};
}

}  // namespace

ObjectKey image_key(const std::string& full_name) {
  return {&schema::builtin_kind("kubus.io", "images"), "", agents::image_object_name(full_name)};
}

Status check_can_import(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  if (config->node.empty() || !config->runtime_endpoint.empty())
    return Error(Code::kBadRequest, "this cluster has no containerd of its own");
  return {};
}

Status import_archive(Session& session, const std::string& file) {
  auto config = read_config(session.layout());
  if (!config) return config.error();
  // A long import would outlast the connection if the loop didn't answer the bus meanwhile.
  using Images = std::vector<agents::NamedImage>;
  auto imported = session.await<Images>([&](const auto& done) {
    auto result = std::make_shared<Result<Images>>(Images());
    session.host().ports().workers.run(
        "import",
        [result, layout = session.layout(), file] { *result = import_on_node(layout, file); },
        [result, done] { done(*result); });
  });
  if (!imported) return imported.error();
  for (const agents::NamedImage& image : *imported) {
    if (Status s = offer_here(session, image, config->node); !s) return s;
  }
  return {};
}

}  // namespace kubus::cli
