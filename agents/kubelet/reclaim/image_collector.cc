#include "agents/kubelet/reclaim/image_collector.h"

namespace kubus::kubelet {

ImageCollector::ImageCollector(bus::Ports ports, Runtime& runtime,
                               std::function<ImageReferences()> in_use)
    : ports_(ports), runtime_(runtime), in_use_(std::move(in_use)) {}

void ImageCollector::note(const std::vector<Image>& present) {
  ages_.update(present, in_use_(), ports_.clock.now());
}

void ImageCollector::free(int64_t bytes, bus::Duration min_age,
                          std::function<void(const Freed&)> done) {
  auto job = std::make_shared<Job>(Job{bytes, min_age, std::move(done)});
  runtime_.list_containers(
      {}, lifetime_.bind([this, job](Result<std::vector<ContainerStatus>> containers) {
        if (!containers) {
          job->freed.trouble = containers.error();
          return job->done(job->freed);
        }
        for (const ContainerStatus& c : *containers) job->in_use.insert({c.image, c.image_ref});
        list_images(job);
      }));
}

void ImageCollector::list_images(const std::shared_ptr<Job>& job) {
  runtime_.list_images(lifetime_.bind([this, job](Result<std::vector<Image>> images) {
    if (!images) {
      job->freed.trouble = images.error();
      return job->done(job->freed);
    }
    job->images = ages_.removable(*images, job->in_use, ports_.clock.now(), job->min_age);
    remove_next(job);
  }));
}

// The Pods' images are checked before each removal: one may have arrived meanwhile.
void ImageCollector::remove_next(const std::shared_ptr<Job>& job) {
  while (job->next < job->images.size() && job->freed.bytes < job->wanted) {
    const Image& image = job->images[job->next++];
    if (is_used(image, in_use_())) continue;
    return runtime_.remove_image(image.id, lifetime_.bind([this, job, image](Status removed) {
      if (removed) {
        ports_.log.info("removed the unused image " + image.digests[0]);
        job->freed.bytes += static_cast<int64_t>(image.size);
      } else {
        job->freed.trouble = removed;
      }
      remove_next(job);
    }));
  }
  job->done(job->freed);
}

}  // namespace kubus::kubelet
