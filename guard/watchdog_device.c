#include "guard/watchdog_device.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Calls ioctl through syscall(), because glibc and musl declare its request differently. */
static bool device_ioctl(int fd, unsigned long request, void *argument)
{
    return syscall(SYS_ioctl, fd, request, argument) == 0;
}

static bool write_text(int fd, const char *text)
{
    return write(fd, text, strlen(text)) == (ssize_t)strlen(text);
}

static bool is_fifo(int fd)
{
    struct stat status;
    return fstat(fd, &status) == 0 && S_ISFIFO(status.st_mode);
}

bool watchdog_device_check(const char *path, bool testing)
{
    struct stat status;
    if (stat(path, &status) != 0 || access(path, W_OK) != 0)
        return false;
    errno = ENOTTY;
    return testing ? S_ISFIFO(status.st_mode) : S_ISCHR(status.st_mode);
}

bool watchdog_device_open(struct watchdog_device *device, const char *path, bool testing)
{
    struct watchdog_info info;
    int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
    if (fd < 0)
        return false;
    if (!(testing ? is_fifo(fd) : device_ioctl(fd, WDIOC_GETSUPPORT, &info))) {
        close(fd);
        errno = ENOTTY;
        return false;
    }
    *device = (struct watchdog_device){ .open = true, .testing = testing, .fd = fd };
    return true;
}

int watchdog_device_set_timeout(const struct watchdog_device *device, int timeout_s)
{
    if (device->testing) {
        char command[32];
        (void)snprintf(command, sizeof(command), "Ctimeout=%d\n", timeout_s);
        return write_text(device->fd, command) ? timeout_s : 0;
    }
    (void)device_ioctl(device->fd, WDIOC_SETTIMEOUT, &timeout_s);
    return device_ioctl(device->fd, WDIOC_GETTIMEOUT, &timeout_s) ? timeout_s : 0;
}

bool watchdog_device_ping(const struct watchdog_device *device)
{
    return write_text(device->fd, "1");
}

bool watchdog_device_close(struct watchdog_device *device)
{
    int option = WDIOS_DISABLECARD;
    if (!device->testing && !device_ioctl(device->fd, WDIOC_SETOPTIONS, &option) && errno == EBUSY)
        return false;
    (void)write_text(device->fd, "V"); /* the magic close */
    close(device->fd);
    device->open = false;
    return true;
}
