from support.readings import new_readings

__all__ = ["new_readings"]
