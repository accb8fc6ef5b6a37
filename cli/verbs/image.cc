#include <link.h>
#include <sys/auxv.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <set>

#include "agents/machine/interface/local_cluster.h"
#include "agents/machine/session/waiting.h"
#include "bus/kit/requests.h"
#include "cli/command/remote.h"
#include "cli/command/session.h"
#include "cli/images/image_archive.h"
#include "cli/images/importing.h"
#include "cli/objects/changes.h"
#include "cli/objects/printer.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/image/image.h"
#include "services/common/host/image/name.h"
#include "services/common/host/os/child_process.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/images/uses.h"

namespace kubus::cli::verb_image {
namespace {

namespace json = boost::json;

constexpr const char* kUsage = "usage: kubus image import FILE…, list, or remove NAME…";

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Namespace of pushed images; with import: push to it");
  options->flag("cli", "Import this program, as the image kubus.local/cli:1");
  options->flag("force", "Also remove images that Pods use");
  add_timeout_option(options, "30s");
}

const schema::KindInfo& images() {
  return schema::builtin_kind("kubus.io", "images");
}

const images::v1::ImageSpec* spec_of(const Object& image) {
  return image.as<images::v1::Image>()->spec();
}

std::string namespace_of_images(const Invocation& call) {
  return call.options.has("namespace") ? call.options.text("namespace") : "default";
}

bool has_typed_namespace(const Invocation& call) {
  return call.options.has("namespace") && !call.adds_namespace;
}

// ---- import ----

// On a machine that joined, whose agents may not register images.
Status import_here(const Invocation& call, const Layout& layout) {
  for (size_t i = 1; i < call.words.size(); ++i) {
    auto imported = import_on_node(layout, call.words[i]);
    if (!imported) return imported.error();
    std::printf("imported %s for this node; import it on the cluster's first machine for all\n",
                call.words[i].c_str());
  }
  return {};
}

// Returns an image of this program and the libraries that it has loaded, so every way to install
// Kubus has one of its own version. The loader is its command, because the program of a bundle
// names no path for it.
agents::ImageRecipe own_image() {
  agents::ImageRecipe out;
  out.name = "kubus.local/cli:1";
  out.user = "65534:65534";
  out.entrypoint = {"/lib/ld.so", "--library-path", "/lib", "/bin/kubus"};
  out.files.push_back({"/bin/kubus", "/proc/self/exe", ""});
  auto add = [](dl_phdr_info* library, size_t, void* recipe) {
    std::string path = library->dlpi_name;
    size_t slash = path.rfind('/');
    std::string name =
        library->dlpi_addr == ::getauxval(AT_BASE) ? "ld.so" : path.substr(slash + 1);
    if (slash != std::string::npos)
      static_cast<agents::ImageRecipe*>(recipe)->files.push_back({"/lib/" + name, path, ""});
    return 0;
  };
  ::dl_iterate_phdr(add, &out);
  return out;
}

Status import_own_image(const Invocation& call, const Layout& layout) {
  auto session = open_machine_session(call);
  if (!session) return session.error();
  std::string folder = layout.dir + "/cli-image." + std::to_string(::getpid());
  auto removed_at_end = TemporaryDirectory::create(folder);
  if (!removed_at_end) return removed_at_end.error();
  agents::ImageRecipe recipe = own_image();
  if (Status s = agents::write_image(recipe, folder + "/cli.tar"); !s) return s;
  if (Status s = import_archive(**session, folder + "/cli.tar"); !s) return s;
  std::printf("imported %s\n", recipe.name.c_str());
  return {};
}

// `file`: "" for the image of this program.
Status push_archive(Session& session, RegistryClient& registry, std::string file,
                    const std::string& ns) {
  auto workspace = Workspace::create(session);
  if (!workspace) return workspace.error();
  if (file.empty()) {
    file = (*workspace)->folder() + "/cli.tar";
    if (Status s = agents::write_image(own_image(), file); !s) return s;
  }
  auto archived = unpack_images(**workspace, file);
  if (!archived) return archived.error();
  for (const ArchivedImage& image : *archived) {
    auto name = name_in_namespace(image.name, ns);
    if (!name) return name.error();
    auto sent = registry.push(image.files, *name);
    if (!sent) return sent.error();
    std::printf("imported %s, and %s\n", name->text().c_str(), sent->text().c_str());
  }
  return {};
}

Status import_by_push(const Invocation& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto registry = RegistryClient::connect(call, **session);
  if (!registry) return registry.error();
  std::string ns = namespace_of_images(call);
  if (!pushed::is_repository(ns) || ns.find('/') != std::string::npos)
    return Error(Code::kBadRequest, "--namespace takes the name of a namespace");
  if (call.options.flag("cli")) return push_archive(**session, *registry, "", ns);
  for (size_t i = 1; i < call.words.size(); ++i) {
    const std::string& file = call.words[i];
    if (!exists(file)) return Error(Code::kBadRequest, "there is no file " + file);
    if (Status s = push_archive(**session, *registry, file, ns); !s)
      return Error(s.error().code, file + ": " + s.error().message);
  }
  return {};
}

Status import(const Invocation& call) {
  if ((call.words.size() > 1) == call.options.flag("cli")) return Error(Code::kBadRequest, kUsage);
  Layout layout = layout_of(call.options.text("state"));
  // On a machine of a cluster, KUBECONFIG alone doesn't redirect an import.
  bool is_remote = call.remote != nullptr && (call.remote->given || !exists(layout.config()));
  if (is_remote || has_typed_namespace(call)) return import_by_push(call);
  auto config = read_config(layout);
  if (!config) return config.error();
  if (Status s = check_can_import(layout); !s) return s;
  if (call.options.flag("cli")) return import_own_image(call, layout);
  if (config->joined()) return import_here(call, layout);
  auto session = open_machine_session(call);
  if (!session) return session.error();
  for (size_t i = 1; i < call.words.size(); ++i) {
    const std::string& file = call.words[i];
    if (!exists(file)) return Error(Code::kBadRequest, "there is no file " + file);
    if (Status s = import_archive(**session, file); !s) return s;
    std::printf("imported %s\n", file.c_str());
  }
  return {};
}

// ---- list ----

std::string size_text(int64_t bytes) {
  char out[32];
  std::snprintf(out, sizeof out, "%.1f MiB", static_cast<double>(bytes) / (1 << 20));
  return out;
}

std::string joined(const std::vector<std::string>& words) {
  std::string out;
  for (const std::string& word : words) out += (out.empty() ? "" : ",") + word;
  return out.empty() ? "<none>" : out;
}

constexpr size_t kShownDigest = 19;  // "sha256:" and 12 digits, which are enough to compare

// Adds a row for each tag. An image without tags is named by its digest.
void add_pushed_rows(const pushed::Image& image, std::vector<std::vector<std::string>>* rows) {
  std::vector<std::string> nodes;
  for (const pushed::Holder& holder : image.holders) nodes.push_back(holder.node);
  auto add = [&](const pushed::Reference& name) {
    rows->push_back(
        {name.text(), image.digest.substr(0, kShownDigest), size_text(image.size), joined(nodes)});
  };
  for (const std::string& tag : image.tags) add({image.ns, image.repository, tag});
  if (image.tags.empty()) add({image.ns, image.repository, "", image.digest});
}

Status list(const Invocation& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto pushes = (*session)->list_all(pushed::kind(), call.options.text("namespace"), "", "");
  if (!pushes) pushes = (*session)->list_all(pushed::kind(), namespace_of_images(call), "", "");
  if (!pushes && has_typed_namespace(call)) return pushes.error();
  // A user may have the right to only one of the kinds, and earlier releases have only this one.
  auto page = (*session)->list_all(images(), "", "", "");
  if (!page && (!pushes || page.error().code != Code::kForbidden)) return page.error();
  if (!page || has_typed_namespace(call)) page = kit::Page{};
  if (!pushes) pushes = kit::Page{};
  if (page->items.empty() && pushes->items.empty()) {
    std::fprintf(stderr, "no images were imported\n");
    return {};
  }
  std::vector<std::vector<std::string>> rows{{"IMAGE", "DIGEST", "SIZE", "NODES"}};
  for (const Object& image : page->items) {
    const auto* spec = spec_of(image);
    rows.push_back({string_of(spec->image()), string_of(spec->digest()).substr(0, kShownDigest),
                    size_text(spec->size().value_or(0)),
                    joined(nodes_with(image)) + (image.terminating() ? " (removing)" : "")});
  }
  for (const Object& image : pushes->items) add_pushed_rows(pushed::Image::of(image), &rows);
  std::sort(rows.begin() + 1, rows.end());
  std::fputs(align(rows).c_str(), stdout);
  return {};
}

// ---- remove ----

template <class List>
bool uses(const List* containers, const std::string& name, const std::string& digest) {
  if (!containers) return false;
  std::string by_digest = agents::repository_of(name) + "@" + digest;
  return std::any_of(containers->begin(), containers->end(), [&](const auto* c) {
    std::string image = agents::full_name(string_of(c->image()));
    return image == name || image == by_digest;
  });
}

// Returns kConflict naming a Pod that uses the image.
Status check_unused(Session& session, const Object& image) {
  std::string name = string_of(spec_of(image)->image()),
              digest = string_of(spec_of(image)->digest());
  auto pods = session.list_all(schema::builtin_kind("", "pods"), "", "", "");
  if (!pods) return pods.error();
  for (const Object& pod : pods->items) {
    std::string phase = pod.field("status.phase").value_or("");
    const auto* spec = pod.as<core::v1::Pod>()->spec();
    if (!spec || phase == "Succeeded" || phase == "Failed") continue;
    if (uses(spec->containers(), name, digest) || uses(spec->init_containers(), name, digest) ||
        uses(spec->ephemeral_containers(), name, digest))
      return Error(Code::kConflict, "the Pod " + std::string(pod.name()) + " in namespace " +
                                        std::string(pod.ns()) + " uses " + name +
                                        "; delete it first, or remove the image with --force");
  }
  return {};
}

// Nodes that were deleted can't confirm the removal.
Status drop_deleted_nodes(Session& session, const ObjectKey& key) {
  auto nodes = session.list_all(schema::builtin_kind("", "nodes"), "", "", "");
  if (!nodes) return nodes.error();
  std::set<std::string> known;
  for (const Object& node : nodes->items) known.insert(std::string(node.name()));
  auto changed = change_object(session, key, [&](const Object& image) -> Result<std::string> {
    json::object gone;
    for (const std::string& node : nodes_with(image)) {
      if (known.count(node) == 0) gone[node] = nullptr;
    }
    if (gone.empty()) return std::string();
    return json::serialize(json::object{{"spec", {{"nodes", std::move(gone)}}}});
  });
  return changed ? Status() : Status(changed.error());
}

// Returns a Pod or workload for each name of a pushed image that is in use: in all namespaces if
// the user may list them, else in `ns`.
Result<std::map<std::string, Object>> users_of_pushed(Session& session, const std::string& ns) {
  constexpr const char* kUsers[][2] = {{"apps", "deployments"},
                                       {"apps", "statefulsets"},
                                       {"apps", "daemonsets"},
                                       {"batch", "cronjobs"},
                                       {"", "pods"}};
  std::map<std::string, Object> out;
  for (const auto& [group, resource] : kUsers) {
    const schema::KindInfo& kind = schema::builtin_kind(group, resource);
    auto page = session.list_all(kind, "", "", "");
    if (!page && page.error().code == Code::kForbidden) page = session.list_all(kind, ns, "", "");
    if (!page) return page.error();
    for (const Object& object : page->items) {
      std::string phase = object.field("status.phase").value_or("");
      if (phase == "Succeeded" || phase == "Failed") continue;
      std::string spec = json::serialize(codec::part_to_value(kind, object.bytes(), "spec"));
      for (const pushed::Reference& name : pushed::references_in(spec))
        out.emplace(name.text(), object);
    }
  }
  return out;
}

// kConflict: a push has changed the object meanwhile.
Status set_tags_or_delete(Session& session, const Object& image, const json::array& tags) {
  kit::WriteOptions unchanged;
  unchanged.revision = image.revision();
  std::string patch = R"({"spec":{"tags":)" + json::serialize(tags) + "}}";
  auto answer =
      session.call(tags.empty() ? kit::delete_request(image.key(), std::nullopt, unchanged)
                                : kit::merge_patch_request(image.key(), patch, unchanged));
  return answer ? Status() : Status(answer.error());
}

// Removes a tag, and the image with its last tag. A digest removes the image with all tags.
Status remove_pushed(Session& session, const Invocation& call, const pushed::Reference& name) {
  auto users = users_of_pushed(session, name.ns);
  if (!users) return users.error();
  auto page = session.list_all(pushed::kind(), name.ns, "", pushed::selector_of(name.repository));
  if (!page) return page.error();
  Object object = pushed::find(page->items, name);
  pushed::Image image = object ? pushed::Image::of(object) : pushed::Image{};
  if (!object || (!name.digest.empty() && name.digest != image.digest))
    return Error(Code::kNotFound,
                 "there is no image " + name.text() + "; `kubus image list` shows the images");
  std::set<std::string> removed{name.text()};
  json::array kept;
  for (const std::string& tag : image.tags) {
    if (name.digest.empty() && tag != name.tag) {
      kept.emplace_back(tag);
    } else {
      removed.insert(pushed::Reference{name.ns, name.repository, tag}.text());
    }
  }
  auto by_digest = [](const pushed::Image& of) {
    return pushed::Reference{of.ns, of.repository, "", of.digest}.text();
  };
  if (kept.empty()) removed.insert(by_digest(image));
  for (const auto& [used, user] : *users) {
    if (!removed.contains(used) || call.options.flag("force")) continue;
    return Error(Code::kConflict, display_name(user.kind(), user.name()) + " in namespace " +
                                      std::string(user.ns()) + " uses " + used +
                                      "; delete it first, or remove the image with --force");
  }
  if (Status s = set_tags_or_delete(session, object, kept); !s) return s;
  // The parts of an index have objects of their own, which would keep the layers.
  for (const Object& other : page->items) {
    pushed::Image part = pushed::Image::of(other);
    bool is_part = part.digest != image.digest && image.has_blob(part.digest) && part.tags.empty();
    if (!kept.empty() || !is_part || users->contains(by_digest(part))) continue;
    if (Status s = set_tags_or_delete(session, other, {}); !s) return s;
  }
  std::printf("removed %s\n", name.text().c_str());
  return {};
}

Status remove_one(Session& session, const Invocation& call, const std::string& given) {
  if (auto full = pushed::parse_reference(given)) return remove_pushed(session, call, *full);
  std::string name = agents::full_name(given);
  ObjectKey key = image_key(name);
  auto image = session.get(key);
  // A name without a registry is a pushed image for a user who has no other images.
  bool is_short = given.find('/') == std::string::npos;
  if (has_typed_namespace(call) || (is_short && !image && image.error().code == Code::kForbidden)) {
    auto own = name_in_namespace(given, namespace_of_images(call));
    return own ? remove_pushed(session, call, *own) : Status(own.error());
  }
  if (!image && image.error().code == Code::kNotFound)
    return Error(Code::kNotFound,
                 "no image " + name + " was imported; `kubus image list` shows the imported ones");
  if (!image) return image.error();
  if (!call.options.flag("force")) {
    if (Status s = check_unused(session, *image); !s) return s;
  }
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  if (Status s = drop_deleted_nodes(session, key); !s) return s;
  auto answer = session.call(kit::delete_request(key, std::nullopt, {}));
  if (!answer) return answer.error();
  Deadline deadline(session, *timeout);
  std::vector<std::string> left;
  Status done = await_object(session, key, deadline, [&](const Object& now) {
    if (now) left = nodes_with(now);
    return !now || now.uid() != image->uid();
  });
  if (!done)
    return Error(done.error().code, name + " is still on " + joined(left) +
                                        "; it is removed there as soon as the node responds");
  std::printf("removed %s\n", name.c_str());
  return {};
}

Status remove(const Invocation& call) {
  if (call.words.size() < 2) return Error(Code::kBadRequest, kUsage);
  auto session = open_session(call);
  if (!session) return session.error();
  for (size_t i = 1; i < call.words.size(); ++i) {
    if (Status s = remove_one(**session, call, call.words[i]); !s) return s;
  }
  return {};
}

Status run(const Invocation& call) {
  std::string what = call.words.empty() ? "" : call.words[0];
  if (what == "import") return import(call);
  if (what == "list") return list(call);
  if (what == "remove") return remove(call);
  return Error(Code::kBadRequest, kUsage);
}

}  // namespace

extern const Verb kVerb{
    .name = "image",
    .group = VerbGroup::kContainers,
    .summary = "Import image files, for all nodes of the cluster",
    .usage = {"image import FILE… [-n NAMESPACE]", "image import --cli",
              "image list [-n NAMESPACE]", "image remove NAME… [--force]"},
    .examples = {{"kubus image import /opt/kubus/images/web.tar"},
                 {"kubus image import web.tar -n shop", "sends only the missing layers"},
                 {"kubus image remove kubus.local/web:1"}},
    .declare = declare,
    .run = run,
    .subcommands = {{"import", "Import image files, or push them to a namespace", "cli",
                     "On a machine of the cluster, an imported image keeps its name, and all "
                     "namespaces can use it. From elsewhere or with -n, it is pushed to one "
                     "namespace, whose Pods name it cluster.kubus.local/NAMESPACE/NAME:TAG."},
                    {"list", "List the imported and the pushed images"},
                    {"remove", "Remove images", "force timeout"}},
    .shared_options = "namespace",
};

}  // namespace kubus::cli::verb_image
