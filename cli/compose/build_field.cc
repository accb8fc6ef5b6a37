// The field `build`, as the options that docker, podman and buildah have in common.
#include <filesystem>

#include "cli/compose/merge.h"
#include "cli/compose/service.h"
#include "cli/compose/values.h"
#include "schemas/lib/base/strings.h"

namespace kubus::cli::compose {
namespace {

bool is_remote(std::string_view context) {
  return context.find("://") != std::string_view::npos || context.starts_with("git@");
}

void add_pairs(const Service& s, const std::string& name, const Node& pairs, Build* out) {
  for (const auto& [key, value] : as_map(pairs).members) {
    if (name == "labels") {
      out->arguments.push_back("--label=" + key + "=" + value.text);
    } else if (name == "additional_contexts") {
      out->arguments.push_back(
          "--build-context=" + key + "=" +
          (is_remote(value.text) ? value.text : s.project.path_of(value.text)));
    } else if (auto text = value.is_null() ? s.project.lookup()(key) : value.text) {
      out->arguments.push_back("--build-arg=" + key + "=" + *text);
    }
  }
}

void add_build_option(Service& s, const std::string& name, const Node& value,
                      const std::string& context, Build* out) {
  if (name == "dockerfile") {
    std::filesystem::path folder = is_remote(context) ? "" : context;
    out->arguments.push_back("--file=" + (folder / value.text).string());
  } else if (name == "dockerfile_inline") {
    out->dockerfile_text = value.text;
  } else if (name == "target" || name == "network") {
    out->arguments.push_back("--" + name + "=" + value.text);
  } else if (name == "pull" || name == "no_cache") {
    if (bool_of(value, &s.report).value_or(false))
      out->arguments.emplace_back(name == "pull" ? "--pull" : "--no-cache");
  } else if (name == "args" || name == "labels" || name == "additional_contexts") {
    add_pairs(s, name, value, out);
  } else if (name == "cache_from" || name == "cache_to" || name == "tags" || name == "platforms") {
    s.report.note(value, "build." + name + " has no effect");
  } else if (name != "context" && !name.starts_with("x-")) {
    s.report.error(value,
                   "build." + name + " isn't supported; import the image, and remove `build`");
  }
}

// "linux/arm64/v8" → "arm64"
std::string architecture_of_platform(std::string_view platform) {
  std::string_view name = take_until(&platform, '/');
  if (name == "linux") name = take_until(&platform, '/');
  return std::string(name == "x86_64" ? "amd64" : name == "aarch64" ? "arm64" : name);
}

}  // namespace

void set_platform(Service& s, const Node& v) {
  if (!s.build) return s.report.note(v, "platform has no effect: the image decides");
  s.build->architecture = architecture_of_platform(v.text);
}

void set_build(Service& s, const Node& v) {
  Build out;
  out.place = v.place();
  out.service = s.name;
  out.image = s.node.text_of("image");
  out.may_be_pulled = !out.image.empty();
  out.always = s.node.text_of("pull_policy") == "build";
  if (out.image.empty()) out.image = "kubus.local/" + s.project.name + "-" + s.name + ":latest";
  s.container["image"] = out.image;
  std::string context(v.is_map() ? v.text_of("context") : v.text);
  if (!is_remote(context)) context = s.project.path_of(context);
  for (const auto& [name, value] : v.members) add_build_option(s, name, value, context, &out);
  out.arguments.push_back(std::move(context));
  s.build = std::move(out);
}

}  // namespace kubus::cli::compose
