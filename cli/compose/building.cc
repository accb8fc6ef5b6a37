#include "cli/compose/building.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "cli/compose/builder.h"
#include "cli/compose/selecting.h"
#include "cli/images/importing.h"
#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/architecture.h"
#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/image/content.h"
#include "services/common/host/image/name.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/images/uses.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Purpose = BuildOptions::Purpose;

constexpr size_t kContentTagDigits = compose_names::kBuildTagSize;
constexpr const char* kArchitectureLabel = "kubernetes.io/arch";

struct ChosenImage {
  std::string name = {};          // "": the name in the file
  std::string architecture = {};  // of the nodes that its Pods are limited to; "": no limit
};

// The next import overwrites such an image, and no registry has it.
bool is_overwritten_by_imports(const std::string& full_name) {
  return full_name.starts_with("kubus.local/") && full_name.ends_with(":latest");
}

// A container that names an image.
struct ImageUser {
  json::object *workload, *container;
};

class ImageChooser {
 public:
  ImageChooser(const Invocation& call, Session& session, const BuildOptions& options)
      : call_(call), session_(session), options_(options), program_(options.builder) {}

  // Chooses the image for the containers that have `name`. `build` may be null.
  Status choose(const std::string& name, const Build* build, const std::vector<ImageUser>& users) {
    auto deployed = deployed_image(users);
    if (!deployed) return deployed.error();
    auto page = session_.list_all(pushed::kind(), options_.ns, "", "");
    pushed_ = page ? std::move(page->items) : std::vector<Object>();
    if (!page && outcome_unknown(page.error().code)) return page.error();
    knows_pushed_images_ = page.ok();
    constraints_ = value_in(pod_spec_in(*users[0].workload), "nodeSelector");
    auto chosen = build != nullptr ? built_image(*build, *deployed) : copy_import(name, *deployed);
    if (!chosen) return chosen.error();
    if (chosen->name.empty()) return {};
    for (const auto& [workload, container] : users) {
      (*container)["image"] = chosen->name;
      (*container)["imagePullPolicy"] = "IfNotPresent";
      if (!chosen->architecture.empty())
        make_object(pod_spec_in(*workload), "nodeSelector")[kArchitectureLabel] =
            chosen->architecture;
    }
    return {};
  }

 private:
  bool changes_cluster() const {
    return options_.purpose == Purpose::kUp || options_.purpose == Purpose::kBuild;
  }
  bool can_import() { return !session_.is_remote() && check_can_import(session_.layout()); }
  agents::ContentStore imported_content() {
    return agents::ContentStore(session_.layout().containerd() + "/root");
  }
  Result<RegistryClient>& registry() {
    if (!registry_) registry_.emplace(RegistryClient::connect(call_, session_));
    return *registry_;
  }
  void print(const std::string& line) const {
    std::fprintf(changes_cluster() ? stdout : stderr, "%s\n", line.c_str());
    std::fflush(stdout);
  }

  // Returns the image that the first of these containers has in the cluster.
  Result<ChosenImage> deployed_image(const std::vector<ImageUser>& users) {
    for (const auto& [workload, container] : users) {
      const schema::KindInfo* kind =
          call_.kinds.by_api_version(text_in(*workload, "apiVersion"), text_in(*workload, "kind"));
      auto found = session_.get({kind, options_.ns, string_in(workload->at("metadata"), "name")});
      if (!found && found.error().code != Code::kNotFound) return found.error();
      if (!found) continue;
      json::value whole = codec::to_value(*kind, found->bytes());
      json::object& pod = pod_spec_in(whole.as_object());
      for (const json::object* now : containers_in(pod)) {
        if (text_in(*now, "name") != text_in(*container, "name")) continue;
        return ChosenImage{agents::full_name(string_in(*now, "image")),
                           string_in(value_in(pod, "nodeSelector"), kArchitectureLabel)};
      }
    }
    return ChosenImage{};
  }

  // Returns the name of the service's build that was pushed last; "": there is none.
  std::string latest_build(const Build& build) const {
    std::pair<int64_t, std::string> latest;
    for (const Object& object : pushed_) {
      pushed::Image image = pushed::Image::of(object);
      for (const std::string& tag : std::vector(image.tags)) {
        image.tags = {tag};
        if (image.repository != build.service || pushed::has_chosen_tag(image)) continue;
        std::string name = pushed::Reference{image.ns, image.repository, tag}.text();
        latest = std::max(latest, {image.pushed_at_ms, name});
      }
    }
    return latest.second;
  }

  // Gives Pods a copy of an imported image, to which an undo can return.
  Result<ChosenImage> copy_import(const std::string& name, const ChosenImage& deployed) {
    auto parts = agents::parse_image(name);
    if (!parts || deployed.name == name || !knows_pushed_images_) return ChosenImage{};
    pushed::Reference copy{options_.ns, "imported/" + parts->repository};
    auto digest = imported_digest(session_, name);
    if (!digest || digest->empty()) {
      auto running = pushed::parse_reference(deployed.name);
      return ChosenImage{running && running->repository == copy.repository ? deployed.name : ""};
    }
    copy.tag = digest->substr(digest->find(':') + 1, kContentTagDigits);
    if (pushed::find(pushed_, copy)) return ChosenImage{copy.text()};
    bool can_copy = options_.purpose != Purpose::kConfig && can_import() &&
                    node_without_pushes().empty() &&
                    imported_content().contents_of(*digest).complete;
    if (!changes_cluster()) return ChosenImage{can_copy ? copy.text() : ""};
    auto path_of = [this](const std::string& blob) { return imported_content().find(blob); };
    Result<SentLayers> sent =
        Error(Code::kUnavailable,
              "that needs `up` on the machine of the import, and nodes that run pushed images");
    if (can_copy && !registry()) sent = registry().error();
    if (can_copy && registry())
      sent = registry()->push({read_image_document(path_of(*digest)), path_of}, copy);
    if (sent) return ChosenImage{copy.text()};
    std::fprintf(stderr, "Warning: can't keep a copy of %s for an undo: %s\n", name.c_str(),
                 sent.error().message.c_str());
    return ChosenImage{};
  }

  // Returns a node that can't run pushed images, such as one of 0.2.0; "": there is none.
  std::string node_without_pushes() {
    auto nodes = session_.list_all(schema::builtin_kind("", "nodes"), "", guests::kOtherNodes, "");
    if (!nodes) return "";
    for (const Object& node : nodes->items) {
      if (!node.annotation(pushed::kPortAnnotation)) return std::string(node.name());
    }
    return "";
  }

  // A service that runs an import may have its volume on a node that can't run pushed images.
  bool must_import(const Build& build, bool runs_import) {
    if (!can_import()) return false;
    if (!knows_pushed_images_) return true;
    std::string node = runs_import ? node_without_pushes() : "";
    if (node.empty()) return false;
    fmt::print(stderr,
               "Warning: the node {} can't run pushed images, so this build overwrites {}\n", node,
               build.image);
    return true;
  }

  Result<ChosenImage> built_image(const Build& build, const ChosenImage& deployed) {
    bool was_pushed = pushed::has_host(deployed.name);
    ChosenImage earlier = was_pushed ? deployed : ChosenImage{latest_build(build)};
    if (options_.purpose == Purpose::kConfig) return earlier;
    auto digest = imported_digest(session_, build.image);
    std::string import = digest && earlier.name.empty() ? *digest : "";
    bool is_named = deployed.name == agents::full_name(build.image);
    bool may_exist = (!digest && is_named) || !import.empty() || build.may_be_pulled;
    bool runs_named_image = may_exist && is_named;
    bool always = options_.always || build.always;
    if (!always && earlier.name.empty() && (runs_named_image || !import.empty())) {
      std::fprintf(stderr, "%s keeps the image %s; `up --build` builds it\n", build.service.c_str(),
                   build.image.c_str());
      return earlier;
    }
    if (!registry() && knows_pushed_images_) return registry().error();
    bool imports = earlier.name.empty() && must_import(build, is_named);
    Status possible = imports || registry() ? Status() : Status(registry().error());
    if (possible && program_.empty()) program_ = find_builder();
    if (possible && program_.empty())
      possible = Error(Code::kUnavailable, "install docker, podman or buildah");
    if (!possible) {
      std::string why = fmt::format("can't build {}: {}", build.service, possible.error().message);
      if (options_.always || (earlier.name.empty() && !may_exist))
        return Error(Code::kUnavailable, why + ", or name an imported image with `image`");
      std::fprintf(stderr, "%s: %s; it runs %s\n", build.place.c_str(), why.c_str(),
                   (earlier.name.empty() ? build.image : earlier.name).c_str());
      return earlier;
    }
    // Without the cache, each `up` would restart the service.
    needs_cache_ = !always && !earlier.name.empty();
    if (imports && !changes_cluster()) return earlier;
    if (!imports) return build_and_push(build, deployed, runs_named_image ? import : "");
    print(fmt::format("building {} with {}", build.image, program_));
    auto builder = build_once(build, kArchitecture);
    if (!builder) return builder.error();
    if (Status s = (*builder)->import_with_name(); !s) return s.error();
    return earlier;
  }

  // Builds an image after its bases, unless this command has built it already.
  Result<Builder*> build_once(Build build, const std::string& architecture) {
    auto [entry, is_new] = builders_.try_emplace(
        {build.service, architecture, build.keeps_healthcheck}, program_, session_);
    if (!is_new) return &entry->second;
    std::vector<std::string>& arguments = build.arguments;
    for (Build& base : build.bases) {
      base.keeps_healthcheck = build.keeps_healthcheck;
      auto built = build_once(base, base.architecture.empty() ? architecture : base.architecture);
      if (!built) return Error(built.error().code, base.service + ": " + built.error().message);
      arguments.insert(arguments.begin(),
                       "--build-context=" + base.context_name + "=" + (*built)->as_context());
    }
    if (needs_cache_ && !build.always) std::erase(arguments, "--no-cache");
    if (options_.pull) arguments.insert(arguments.begin(), "--pull");
    // The builder would look for the other service's image in a registry too.
    if (!build.bases.empty() && std::erase(arguments, "--pull") > 0)
      fmt::print(stderr, "{}: {} builds on another service, so it pulls only missing base images\n",
                 build.place, build.service);
    if (Status s = entry->second.build(build, architecture); !s) return s.error();
    return &entry->second;
  }

  bool is_import_of(const std::string& digest, const Builder& builder) {
    return imported_content().contents_of(digest).digests.contains("sha256:" + builder.id());
  }

  // Other projects and manifests may run the build by its name in the file.
  bool name_needs_import(const Build& build, const Builder& builder) {
    if (!changes_cluster() || !can_import() || pushed::has_host(build.image)) return false;
    if (options_.purpose == Purpose::kBuild) return true;
    auto digest = imported_digest(session_, build.image);
    return digest && !digest->empty() && !is_import_of(*digest, builder);
  }

  // A service keeps its architecture while those nodes are down, because they have its volumes.
  Result<std::string> architecture_for(const Build& build, const ChosenImage& deployed) {
    const std::set<std::string>& of_nodes = registry()->architectures();
    for (const std::string& given :
         {build.architecture, string_in(constraints_, kArchitectureLabel), deployed.architecture}) {
      if (given.empty()) continue;
      Status runs = registry()->check_architecture(given);
      if (runs) return given;
      return Error(runs.error().code, runs.error().message + " with the service's `platform`");
    }
    if (of_nodes.size() > 1 && !constraints_.is_null())
      return Error(Code::kBadRequest,
                   "the nodes have several architectures, and the service has constraints; name "
                   "the architecture of its nodes, as in `platform: linux/arm64`");
    return of_nodes.empty() || of_nodes.contains(kArchitecture) ? kArchitecture : *of_nodes.begin();
  }

  // `import`: the digest of the imported image that the service runs, if it does.
  Result<ChosenImage> build_and_push(const Build& build, const ChosenImage& deployed,
                                     const std::string& import) {
    auto wanted = architecture_for(build, deployed);
    if (!wanted) return wanted.error();
    const std::string& architecture = *wanted;
    // A builder would report only the status 403, and only after the build.
    if (auto readable = registry()->layers_of({options_.ns, build.service, "latest"});
        changes_cluster() && !readable && readable.error().code == Code::kForbidden)
      return readable.error();
    std::fprintf(stderr, "building %s with %s\n", build.service.c_str(), program_.c_str());
    bus::Clock& clock = session_.host().ports().clock;
    bus::Instant start = clock.now();
    // An import is usually in the builder's own format, which gives the same sources another id.
    Build plain = build;
    plain.keeps_healthcheck &= import.empty();
    auto built = build_once(plain, architecture);
    if (built && !(can_import() && is_import_of(import, **built)))
      built = build_once(build, architecture);
    if (!built) return built.error();
    Builder& builder = **built;
    auto time = std::chrono::ceil<std::chrono::seconds>(clock.now() - start);
    std::string line = fmt::format("built {} in {} s", build.service, time.count());
    if (Status s = builder.check_architecture(architecture); !s) return s.error();
    pushed::Reference name{options_.ns, build.service, builder.id().substr(0, kContentTagDigits)};
    bool limits = registry()->architectures().size() > 1 || deployed.architecture == architecture;
    bool is_imported = can_import() && is_import_of(import, builder);
    // An image that the cluster has lost is pushed again.
    if (is_imported || (name.text() == deployed.name && registry()->layers_of(name))) {
      line += "; it is unchanged";
    } else if (changes_cluster()) {
      auto sent = send_build(builder, name);
      if (!sent) return sent.error();
      line += ", and " + sent->text();
    }
    print(line);
    if (is_imported) return ChosenImage{};
    if (architecture == kArchitecture && name_needs_import(build, builder)) {
      if (!import.empty())
        fmt::print(
            stderr,
            "Warning: this build overwrites {}, so an undo or a guard can't bring its code back\n",
            build.image);
      if (Status s = builder.import_with_name(); !s) return s.error();
    }
    return ChosenImage{name.text(), limits ? architecture : ""};
  }

  // Docker needs long to export an image, and several services often build the same one.
  Result<SentLayers> send_build(Builder& builder, const pushed::Reference& name) {
    for (const pushed::Image& image : held_images()) {
      if (std::ranges::count(image.tags, name.tag) == 0) continue;
      if (auto copied = registry()->copy({image.ns, image.repository, name.tag}, name))
        return copied;
    }
    return builder.push(*registry(), name, held_images());
  }

  std::vector<pushed::Image> held_images() const {
    std::vector<pushed::Image> out;
    for (const Object& object : pushed_) {
      pushed::Image image = pushed::Image::of(object);
      if (!image.holders.empty()) out.push_back(std::move(image));
    }
    return out;
  }

  const Invocation& call_;
  Session& session_;
  const BuildOptions& options_;
  std::string program_;
  std::optional<Result<RegistryClient>> registry_;
  std::vector<Object> pushed_;  // the namespace's images before the present build
  bool knows_pushed_images_ = false;
  json::value constraints_;   // the nodeSelector of the present build's service
  bool needs_cache_ = false;  // whether the present build ignores `no_cache`
  // By service, architecture and keeps_healthcheck.
  std::map<std::tuple<std::string, std::string, bool>, Builder> builders_;
};

}  // namespace

Result<std::string> imported_digest(Session& session, const std::string& image) {
  if (pushed::has_host(image)) return std::string();
  auto found = session.get(image_key(agents::full_name(image)));
  if (!found && found.error().code == Code::kForbidden) return found.error();
  const auto* spec =
      found && !found->terminating() ? found->as<images::v1::Image>()->spec() : nullptr;
  return spec == nullptr ? "" : string_of(spec->digest());
}

bool may_push_images(const Translation& translation) {
  for (const Workload& workload : translation.workloads) {
    for (const json::value& container : all_containers(pod_spec_of(workload.object))) {
      if (is_overwritten_by_imports(agents::full_name(string_in(container, "image")))) return true;
    }
  }
  return !translation.builds.empty();
}

Status build_images(const Invocation& call, Session& session, const BuildOptions& options,
                    Translation* translation) {
  const std::string& builder = options.builder;
  if (!builder.empty() && builder != "docker" && builder != "podman" && builder != "buildah")
    return Error(Code::kBadRequest, "--builder takes docker, podman or buildah");
  std::map<std::string, std::vector<ImageUser>> users;  // by the image's full name
  for (Workload& workload : translation->workloads) {
    for (json::object* container : containers_in(pod_spec_in(workload.object)))
      users[agents::full_name(string_in(*container, "image"))].push_back(
          {&workload.object, container});
  }
  ImageChooser chooser(call, session, options);
  for (const Build& build : translation->builds) {
    auto image = users.extract(agents::full_name(build.image));
    if (image.empty()) continue;  // an earlier service has built it
    if (Status s = chooser.choose(image.key(), &build, image.mapped()); !s)
      return Error(s.error().code, build.place + ": " + s.error().message);
  }
  if (options.purpose == Purpose::kBuild) return {};
  for (const auto& [name, containers] : users) {
    if (!is_overwritten_by_imports(name)) continue;
    if (Status s = chooser.choose(name, nullptr, containers); !s) return s;
  }
  return {};
}

}  // namespace kubus::cli::compose
