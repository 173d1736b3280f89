#include "sidecar/config/cpu_limit.h"

#include "base/clean.h"
#include "base/file.h"

bool cpu_limit_is_set(const char *path)
{
    auto_text struct text quota = text_new(128);
    return file_read(path, &quota, NULL) == ERR_OK && quota.len > 0 &&
           !text_starts_with(text_str(&quota), "max");
}
