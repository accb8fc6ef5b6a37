#include "schemas/lib/options/program.h"
#include "services/common/host/image/image.h"

namespace {

// "HOSTPATH=PATH" is a file, "@TARGET=PATH" a link, "=PATH" a directory.
kubus::agents::ImageFile file_of(const std::string& text) {
  size_t equals = text.rfind('=');
  if (equals == std::string::npos) return {text, text, ""};
  std::string from = text.substr(0, equals), path = text.substr(equals + 1);
  if (!from.empty() && from[0] == '@') return {path, "", from.substr(1)};
  return {path, from, ""};
}

}  // namespace

int main(int argc, char** argv) {
  kubus::Program program("kubus-image", "Builds an image archive from files");
  kubus::Options& options = program.options;
  options.text("name", "IMAGE", "Name of the image, with host and tag").require();
  options.list("layer", "FILE", "Tar archive with files of the image, below the others");
  options.list("add", "ENTRY", "HOSTPATH=PATH adds a file, @TARGET=PATH a link, =PATH a directory");
  options.list("entrypoint", "WORD", "Command that containers run").take_several();
  options.list("cmd", "WORD", "Arguments of the command").take_several();
  options.list("env", "NAME=VALUE", "Environment variable");
  options.text("user", "UID[:GID]", "User that containers run as; by default root");
  options.list("volume", "PATH", "Directory for which Docker and podman create a volume");
  options.text("architecture", "ARCH", "amd64 or arm64; by default this machine's");
  options.text("output,o", "FILE", "Archive to write").require();
  if (auto end = program.parse(argc, argv)) return *end;
  const kubus::OptionValues& given = program.values();
  kubus::agents::ImageRecipe recipe;
  recipe.name = given.text("name");
  recipe.entrypoint = given.list("entrypoint");
  recipe.command = given.list("cmd");
  recipe.environment = given.list("env");
  recipe.user = given.text("user");
  recipe.volumes = given.list("volume");
  recipe.architecture = given.text("architecture");
  recipe.layers = given.list("layer");
  for (const std::string& entry : given.list("add")) recipe.files.push_back(file_of(entry));
  kubus::Status done = kubus::agents::write_image(recipe, given.text("output"));
  return done ? 0 : program.fail(done.error());
}
