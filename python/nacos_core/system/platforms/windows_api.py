"""Calls of the Windows API that Python does not wrap. Names of constants and fields are those of its documentation."""

import ctypes
import sys
from collections.abc import Iterator
from ctypes import Structure, byref, c_int, c_size_t, c_uint64, c_void_p, sizeof
from ctypes.wintypes import DWORD, HANDLE, LPWSTR
from functools import cache
from typing import Final

if sys.platform != "win32":  # type checkers then skip the rest
    raise ImportError("this module needs Windows")

_kernel: Final = ctypes.WinDLL("kernel32", use_last_error=True)
_security: Final = ctypes.WinDLL("advapi32", use_last_error=True)
_kernel.CreateFileW.restype = _kernel.OpenProcess.restype = _kernel.CreateJobObjectW.restype = HANDLE

_THIS_PROCESS: Final = HANDLE(-1)
_INVALID_HANDLE: Final = HANDLE(-1)
_GENERIC_WRITE: Final = 0x4000_0000
_FILE_SHARE_ALL: Final = 7
_CREATE_NEW: Final = 1
_OPEN_EXISTING: Final = 3
_FILE_ATTRIBUTE_NORMAL: Final = 0x80
_FILE_FLAG_BACKUP_SEMANTICS: Final = 0x0200_0000
_DACL_SECURITY_INFORMATION: Final = 4
_SDDL_REVISION_1: Final = 1
_TOKEN_QUERY: Final = 8
_TOKEN_USER: Final = 1
_SYNCHRONIZE: Final = 0x10_0000
_PROCESS_QUERY_LIMITED_INFORMATION: Final = 0x1000
_BELOW_NORMAL_PRIORITY_CLASS: Final = 0x4000
_JOB_OBJECT_EXTENDED_LIMIT_INFORMATION: Final = 9
_JOB_OBJECT_LIMIT_PROCESS_MEMORY: Final = 0x100
_JOB_OBJECT_LIMIT_DIE_ON_UNHANDLED_EXCEPTION: Final = 0x400
_PIPE_WAIT: Final = 0
_PIPE_NOWAIT: Final = 1
_SIO_TCP_INITIAL_RTO: Final = 0x9800_0011
_NO_SYN_RETRANSMISSIONS: Final = b"\xff\xff\xfe\x00"
"""``TCP_INITIAL_RTO_PARAMETERS``: the usual time for a round trip, and no second attempt."""
_TICKS_UNTIL_1970: Final = 116_444_736_000_000_000
"""Times of Windows count ticks of 100 ns since 1601."""
_PATH_CHARACTERS_MAX: Final = 32_768


class _SecurityAttributes(Structure):
    _fields_ = (("nLength", DWORD), ("lpSecurityDescriptor", c_void_p), ("bInheritHandle", c_int))


class _MemoryStatus(Structure):
    _fields_ = (("dwLength", DWORD), ("dwMemoryLoad", DWORD), ("ullTotalPhys", c_uint64), ("others", c_uint64 * 6))


class _MemoryCounters(Structure):
    _fields_ = (("first", DWORD * 2), ("peak", c_size_t), ("WorkingSetSize", c_size_t), ("others", c_size_t * 6))


class _BasicInformation(Structure):
    _fields_ = (("others", c_size_t * 5), ("InheritedFromUniqueProcessId", c_size_t))


class _JobLimits(Structure):
    _fields_ = (
        *(("time_limits", c_uint64 * 2), ("LimitFlags", DWORD), ("working_set_limits", c_size_t * 2)),
        *(("ActiveProcessLimit", DWORD), ("Affinity", c_size_t), ("classes", DWORD * 2), ("IoInfo", c_uint64 * 6)),
        *(("ProcessMemoryLimit", c_size_t), ("others", c_size_t * 3)),
    )


def describe_error(number: int) -> str:
    """Return the text for the number of an error."""
    return ctypes.FormatError(number).rstrip(".")


def _check(result: int, path: str | None = None) -> None:
    """Raise the error of the last call if its result is zero."""
    if not result:
        number = ctypes.get_last_error()
        raise OSError(None, describe_error(number), path, number)


def _open(path: str, disposition: int, flags: int, attributes: _SecurityAttributes | None = None) -> HANDLE:
    security = None if attributes is None else byref(attributes)
    handle = HANDLE(_kernel.CreateFileW(path, _GENERIC_WRITE, _FILE_SHARE_ALL, security, disposition, flags, None))
    _check(handle.value != _INVALID_HANDLE.value, path)
    return handle


def flush(path: str) -> None:
    """Write a file or a folder to the disk. That needs the right to write, and ``os.open`` cannot open a folder."""
    handle = _open(path, _OPEN_EXISTING, _FILE_FLAG_BACKUP_SEMANTICS)
    try:
        _check(_kernel.FlushFileBuffers(handle), path)
    finally:
        _kernel.CloseHandle(handle)


def create_private_file(path: str) -> None:
    """Create an empty file for this user, the administrators and the system. Raise FileExistsError if there is one."""
    _kernel.CloseHandle(_open(path, _CREATE_NEW, _FILE_ATTRIBUTE_NORMAL, _build_private_attributes()))


@cache
def _build_private_attributes() -> _SecurityAttributes:
    descriptor = c_void_p()
    text = f"D:P(A;;FA;;;{_read_user_id()})(A;;FA;;;BA)(A;;FA;;;SY)"  # P: nothing is inherited from the folder
    convert = _security.ConvertStringSecurityDescriptorToSecurityDescriptorW
    _check(convert(text, _SDDL_REVISION_1, byref(descriptor), None))
    return _SecurityAttributes(sizeof(_SecurityAttributes), descriptor, False)


def _read_user_id() -> str:
    token, user, text = HANDLE(), (c_void_p * 32)(), LPWSTR()  # the user begins with a pointer to its id
    _check(_security.OpenProcessToken(_THIS_PROCESS, _TOKEN_QUERY, byref(token)))
    try:
        _check(_security.GetTokenInformation(token, _TOKEN_USER, user, sizeof(user), byref(DWORD())))
        _check(_security.ConvertSidToStringSidW(c_void_p(user[0]), byref(text)))
        return str(text.value)
    finally:
        _kernel.LocalFree(text)
        _kernel.CloseHandle(token)


def copy_access_list(old: str, new: str) -> None:
    """Give a file the access control list of another, unless its file system has none."""
    size = DWORD()
    _security.GetFileSecurityW(old, _DACL_SECURITY_INFORMATION, None, 0, byref(size))
    if size.value:
        descriptor = ctypes.create_string_buffer(size.value)
        _check(_security.GetFileSecurityW(old, _DACL_SECURITY_INFORMATION, descriptor, size, byref(size)), old)
        _check(_security.SetFileSecurityW(new, _DACL_SECURITY_INFORMATION, descriptor), new)


def read_wall_ns() -> int:
    """Return the time since 1970."""
    ticks = c_uint64()
    _kernel.GetSystemTimePreciseAsFileTime(byref(ticks))
    return (ticks.value - _TICKS_UNTIL_1970) * 100


def read_start_ns(process: HANDLE = _THIS_PROCESS) -> int:
    """Return when a process started, since 1970."""
    ticks, unused = c_uint64(), byref(c_uint64())
    _check(_kernel.GetProcessTimes(process, byref(ticks), unused, unused, unused))
    return (ticks.value - _TICKS_UNTIL_1970) * 100


def read_processor_ticks() -> tuple[int, int]:
    """Return busy and all ticks of all processors since boot."""
    idle, kernel, user = c_uint64(), c_uint64(), c_uint64()
    _check(_kernel.GetSystemTimes(byref(idle), byref(kernel), byref(user)))
    total = kernel.value + user.value  # the time of the kernel includes the idle time
    return total - idle.value, total


def read_physical_bytes() -> int:
    """Return the memory of the machine."""
    status = _MemoryStatus(sizeof(_MemoryStatus))
    _check(_kernel.GlobalMemoryStatusEx(byref(status)))
    return int(status.ullTotalPhys)


def read_resident_bytes() -> int:
    """Return the working set of this process."""
    counters = _MemoryCounters()
    _check(_kernel.K32GetProcessMemoryInfo(_THIS_PROCESS, byref(counters), sizeof(counters)))
    return int(counters.WorkingSetSize)


def confine_process(memory_bytes: int) -> None:
    """Lower the priority of this process and limit its memory, as far as allowed. A crash opens no dialog."""
    _kernel.SetPriorityClass(_THIS_PROCESS, _BELOW_NORMAL_PRIORITY_CLASS)
    flags = _JOB_OBJECT_LIMIT_PROCESS_MEMORY | _JOB_OBJECT_LIMIT_DIE_ON_UNHANDLED_EXCEPTION
    limits = _JobLimits(LimitFlags=flags, ProcessMemoryLimit=memory_bytes)
    job = HANDLE(_kernel.CreateJobObjectW(None, None))
    if _kernel.SetInformationJobObject(job, _JOB_OBJECT_EXTENDED_LIMIT_INFORMATION, byref(limits), sizeof(limits)):
        _kernel.AssignProcessToJobObject(job, _THIS_PROCESS)


def open_ancestors() -> Iterator[tuple[HANDLE, str]]:
    """Yield handle and program of the parent of this process, then of its parent, as far as they can be opened."""
    query = ctypes.WinDLL("ntdll").NtQueryInformationProcess
    child, basics = _THIS_PROCESS, _BasicInformation()
    rights = _SYNCHRONIZE | _PROCESS_QUERY_LIMITED_INFORMATION
    while query(child, 0, byref(basics), sizeof(basics), None) == 0:
        parent = HANDLE(_kernel.OpenProcess(rights, False, DWORD(basics.InheritedFromUniqueProcessId)))
        if not parent or read_start_ns(parent) > read_start_ns(child):  # another process has got the id
            return
        program = ctypes.create_unicode_buffer(_PATH_CHARACTERS_MAX)
        _kernel.QueryFullProcessImageNameW(parent, 0, program, byref(DWORD(len(program))))
        yield parent, program.value
        child = parent


def has_ended(process: HANDLE) -> bool:
    """Return whether a process has ended."""
    return bool(_kernel.WaitForSingleObject(process, 0) == 0)


def count_waiting_bytes(pipe: int) -> int:
    """Return the bytes that can be read from a pipe. Raise OSError if there are none and the writer has closed it."""
    count = DWORD()
    _check(_kernel.PeekNamedPipe(HANDLE(pipe), None, 0, None, byref(count), None))
    return count.value


def write_without_waiting(file: int, data: bytes) -> None:
    """Write to a file, or to a pipe as much as fits."""
    handle = HANDLE(file)
    is_pipe = _kernel.SetNamedPipeHandleState(handle, byref(DWORD(_PIPE_NOWAIT)), None, None)
    try:
        _check(_kernel.WriteFile(handle, data, len(data), byref(DWORD()), None))
    finally:
        if is_pipe:
            _kernel.SetNamedPipeHandleState(handle, byref(DWORD(_PIPE_WAIT)), None, None)


def stop_repeating_connect(socket: int) -> None:
    """Make a refused ``connect`` fail at once, if Windows is new enough. By default it is repeated for 2 s."""
    control, given = ctypes.WinDLL("ws2_32").WSAIoctl, _NO_SYN_RETRANSMISSIONS
    control(c_size_t(socket), DWORD(_SIO_TCP_INITIAL_RTO), given, len(given), None, 0, byref(DWORD()), None, None)
